"""Lets Debian's NumPy 1 and pandas 1 read the arrays and side tables in the pickles of releases, which newer ones have written."""

import sys

import numpy
import pandas

if numpy.__version__.startswith("1."):
    sys.modules.update({"numpy._core": numpy.core, "numpy._core.multiarray": numpy.core.multiarray})

if pandas.__version__.startswith("1."):
    init_dtype = pandas.StringDtype.__init__
    pandas.StringDtype.__init__ = lambda self, storage=None, na_value=None: init_dtype(self, storage)
    pandas.arrays.ArrowStringArray.__setstate__ = lambda self, state: self.__init__(state.get("_pa_array", state.get("_data")).cast("string"))
