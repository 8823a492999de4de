"""Shared by the tests of this folder."""

import contextlib
import io
import warnings


@contextlib.contextmanager
def heard():
    """Collects the progress and the texts of the warnings, each on a line."""
    with contextlib.redirect_stderr(io.StringIO()) as said, warnings.catch_warnings():
        warnings.simplefilter("always", UserWarning)
        warnings.showwarning = lambda message, *_: print(message, file=said)
        yield said


def refuses(kind, text, call, *arguments, **options):
    """Returns the error, which must have this type and text."""
    try:
        call(*arguments, **options)
    except kind as error:
        assert text in str(error), error
        return error
    raise AssertionError(f"no error: {text}")
