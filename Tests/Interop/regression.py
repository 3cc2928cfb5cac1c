"""Pooled fits by scikit-learn, for ModelsTests.

Reads a JSON list of {"family", "rows"}, where a row is an outcome and its covariates. Prints, for
each, the coefficients (the intercept first) and their textbook standard errors.
"""

import json
import sys

import numpy
from sklearn.linear_model import LinearRegression, LogisticRegression


def fit(family: str, rows: list[list[float]]) -> dict[str, list[float]]:
    data = numpy.array(rows)
    y, x = data[:, 0], data[:, 1:]
    design = numpy.column_stack([numpy.ones(len(y)), x])
    if family == "linear":
        model = LinearRegression().fit(x, y)
        weights = (len(y) - design.shape[1]) / numpy.sum((y - model.predict(x)) ** 2)
    else:
        model = LogisticRegression(penalty=None, solver="newton-cholesky", tol=1e-11).fit(x, y)
        weights = model.predict_proba(x).prod(axis=1)
    covariance = numpy.linalg.inv((design.T * weights) @ design)
    return {
        "coefficients": numpy.append(model.intercept_, model.coef_).tolist(),
        "errors": numpy.sqrt(numpy.diag(covariance)).tolist(),
    }


json.dump([fit(**case) for case in json.load(sys.stdin)], sys.stdout)
