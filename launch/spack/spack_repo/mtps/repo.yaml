repo:
  namespace: mtps
  api: v2.0
