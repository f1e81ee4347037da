REGRESSION_LIMITS: dict[str, float] = {}
