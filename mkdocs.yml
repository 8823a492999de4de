# The manual as a site with search. `mkdocs serve` shows it, and `mkdocs build` writes it to build/site.
# A page that is missing from `nav`, a broken link or a broken anchor fails the build.
site_name: mtps
site_description: A parameter-server trainer for multi-task recommendation models
site_dir: build/site
use_directory_urls: false
strict: true
hooks: [docs/site_hooks.py]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# The hooks put the files that pages link to outside docs/ below tree/.
not_in_nav: /tree/
exclude_docs: |
  /runs/
  *.py
  *.sh
  __pycache__/

theme:
  name: material
  font: false # the site loads nothing from other hosts
  features: [navigation.tabs, navigation.sections, navigation.footer, search.highlight, content.code.copy]
extra_css: [site.css]

plugins:
  - search:
      # Splitting at dots lets `lanes` find `train.lanes`.
      separator: '[\s\-,:=\[\]()"/]+|\.(?!\d)'

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Home: index.md
  - Guide:
      - Get started: [tutorial.md, install.md, init.md, python.md]
      - Data: [data.md, joins.md, counters.md, cache.md]
      - Models: [features.md, models.md, blocks.md, sequences.md, retrieval.md, tuning.md, compare.md, importance.md]
      - Training: [running.md, hot-start.md, pretraining.md, tables.md, cluster.md, scaling.md, object-storage.md]
      - Serving: [ranking.md, recommend.md, deployment.md, erasing.md]
      - Keep a model learning: [follow.md, publishing.md, guard.md]
  - Reference:
      - The program: [commands.md, configuration.md, block-kinds.md, configs.md, packages.md]
      - Data: [formats.md, values.md, expressions.md, synth.md]
      - Training: [metrics.md, hot-start-rules.md, processors.md, mpi.md]
      - Following: [follow-rules.md, guard-rules.md, alerts.md]
      - Interfaces: [http.md, requests.md, skew.md, python-api.md, onnx.md]
      - When in doubt: [troubleshooting.md, limits.md, glossary.md, results.md, tree/CHANGELOG.md, tree/SECURITY.md]
  - Internals:
      - Design: [internals/architecture.md, internals/reasons.md]
      - Methods: [internals/formulas.md, internals/retrieval.md, internals/preparing.md, internals/step.md, internals/ranking.md]
      - Formats: [internals/protocol.md, internals/checkpoint-format.md, internals/bundle-format.md, internals/mirror.md]
      - Changing mtps: [internals/testing.md, tree/CONTRIBUTING.md]
