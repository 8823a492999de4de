"""The methods with which an estimator takes part in scikit-learn's metadata routing."""

from __future__ import annotations

import copy
from typing import Any, TypeVar

_UNCHANGED = "$UNCHANGED$"  # scikit-learn's word for a request that stays as it is
_Self = TypeVar("_Self", bound="Routing")


class Routing:
    def get_metadata_routing(self) -> Any:
        """With enable_metadata_routing, scikit-learn passes on only the arguments that an estimator asks for."""
        from sklearn.utils.metadata_routing import MetadataRequest

        if "_metadata_request" in vars(self):
            return copy.deepcopy(self._metadata_request)
        request = MetadataRequest(owner=type(self).__name__)
        for method in request.fit, request.partial_fit, request.score:
            method.add_request(param="sample_weight", alias=None)
        request.fit.add_request(param="eval_set", alias=None)
        return request

    def _request(self: _Self, method: str, **aliases: bool | str | None) -> _Self:
        request = self.get_metadata_routing()
        for name, alias in aliases.items():
            if alias != _UNCHANGED:
                getattr(request, method).add_request(param=name, alias=alias)
        self._metadata_request: Any = request  # sklearn.clone() copies this name
        return self

    def set_fit_request(
        self: _Self, *, sample_weight: bool | str | None = _UNCHANGED, eval_set: bool | str | None = _UNCHANGED
    ) -> _Self:
        return self._request("fit", sample_weight=sample_weight, eval_set=eval_set)

    def set_partial_fit_request(self: _Self, *, sample_weight: bool | str | None) -> _Self:
        return self._request("partial_fit", sample_weight=sample_weight)

    def set_score_request(self: _Self, *, sample_weight: bool | str | None) -> _Self:
        return self._request("score", sample_weight=sample_weight)
