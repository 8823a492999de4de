"""Shared by the tests of this folder."""


def refuses(kind, text, call, *arguments, **options):
    """Returns the error, which must have this type and text."""
    try:
        call(*arguments, **options)
    except kind as error:
        assert text in str(error), error
        return error
    raise AssertionError(f"no error: {text}")
