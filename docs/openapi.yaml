# The endpoints of `mtps serve`. The test unit.serve_router checks the paths and methods
# against the server's routing table (serve/http/router.c), and e2e.openapi checks the schemas
# against requests and responses.
openapi: 3.0.3
info:
  title: mtps serve
  description: >
    Scores examples with multi-task recommendation models. The server implements the Open Inference
    Protocol (KServe V2) and the predict API of TensorFlow Serving. docs/serve/deployment.md explains
    input values, versions and limits.


    A body is parsed as JSON if its Content-Type is JSON, plain text, a form (as sent by curl -d), or
    absent. A trailing '/' in a path is ignored. HEAD works wherever GET does.


    An error response is {"error": TEXT}. The `default` response covers the errors that any endpoint
    can return: 400 (malformed or ambiguous HTTP), 401 (no valid token), 403 (a page of another site),
    404 (unknown path), 405 (wrong method; `Allow`
    lists the right ones), 414 (request line over 4 KiB), 421 (an https URL without TLS), 431 (headers over 16 KiB),
    501 (a transfer coding other than chunked), 503 (too many connections; see `Retry-After`) and
    505 (unsupported HTTP version).
  version: "1"
  license: {name: Apache-2.0, url: "https://www.apache.org/licenses/LICENSE-2.0"}
servers:
  - url: http://127.0.0.1:8080
security: [{}, {token: []}]
paths:
  /:
    get:
      operationId: page
      security: []
      summary: A browser form for trying a model
      responses:
        "200": {description: The page, content: {text/html: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      operationId: metrics
      summary: Server metrics in Prometheus format
      responses:
        "200": {description: The metrics, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v2:
    get:
      operationId: server
      summary: Name, version and extensions of the server
      responses:
        "200":
          description: The server metadata
          content: {application/json: {schema: {$ref: "#/components/schemas/Server"}}}
        default: {$ref: "#/components/responses/Error"}
  /v2/health/live:
    get:
      operationId: live
      security: []
      summary: Check that the server is running
      responses:
        "200":
          description: The server is running
          content: {application/json: {schema: {type: object, properties: {live: {type: boolean}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v2/health/ready:
    get:
      operationId: ready
      security: []
      summary: Check that the server accepts requests
      responses:
        "200": {$ref: "#/components/responses/Ready"}
        "503": {$ref: "#/components/responses/Ready"}
        default: {$ref: "#/components/responses/Error"}
  /v2/repository/index:
    get:
      operationId: index
      summary: List the models and their loaded versions
      responses:
        "200":
          description: One entry for each loaded version, and one for each model that has no version yet
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    version: {type: string}
                    state: {type: string, enum: [READY, UNAVAILABLE]}
                    reason: {type: string}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: indexByPost
      summary: List the models and their loaded versions (the POST form of the repository extension)
      requestBody:
        required: false
        content:
          application/json:
            schema: {type: object, properties: {ready: {type: boolean, description: List only loaded versions}}}
      responses:
        "200": {description: The same list as for GET}
        "400": {$ref: "#/components/responses/BadRequest"}
        "413": {$ref: "#/components/responses/TooLarge"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}:
    parameters: [{$ref: "#/components/parameters/model"}]
    get:
      operationId: model
      summary: Inputs, outputs and loaded versions of a model
      responses:
        "200": {$ref: "#/components/responses/Model"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}/ready:
    parameters: [{$ref: "#/components/parameters/model"}]
    get:
      operationId: modelReady
      summary: Check that a model accepts requests
      responses:
        "200": {$ref: "#/components/responses/Ready"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Ready"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}/infer:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/json_bytes"}]
    post:
      operationId: infer
      summary: Score tensors with the newest version
      requestBody: {$ref: "#/components/requestBodies/Infer"}
      responses:
        "200": {$ref: "#/components/responses/Infer"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}/versions/{version}:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    get:
      operationId: modelVersion
      summary: Inputs and outputs of one version
      responses:
        "200": {$ref: "#/components/responses/Model"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}/versions/{version}/ready:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    get:
      operationId: modelVersionReady
      summary: Check that a version is loaded
      responses:
        "200": {$ref: "#/components/responses/Ready"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Ready"}
        default: {$ref: "#/components/responses/Error"}
  /v2/models/{model}/versions/{version}/infer:
    parameters:
      - {$ref: "#/components/parameters/model"}
      - {$ref: "#/components/parameters/version"}
      - {$ref: "#/components/parameters/json_bytes"}
    post:
      operationId: inferVersion
      summary: Score tensors with this version
      requestBody: {$ref: "#/components/requestBodies/Infer"}
      responses:
        "200": {$ref: "#/components/responses/Infer"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:
    parameters: [{$ref: "#/components/parameters/model"}]
    get:
      operationId: status
      summary: Status of the loaded versions
      responses:
        "200": {$ref: "#/components/responses/Status"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/metadata:
    parameters: [{$ref: "#/components/parameters/model"}]
    get:
      operationId: metadata
      summary: Inputs and outputs as a TensorFlow Serving signature
      responses:
        "200": {description: The signature, content: {application/json: {schema: {type: object}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:predict:
    parameters: [{$ref: "#/components/parameters/model"}]
    post:
      operationId: predict
      summary: Score examples, sent as rows or columns, with the newest version
      requestBody: {$ref: "#/components/requestBodies/Predict"}
      responses:
        "200": {$ref: "#/components/responses/Predict"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:rank:
    parameters: [{$ref: "#/components/parameters/model"}]
    post:
      operationId: rank
      summary: Rank the candidates of one user with the newest version
      requestBody: {$ref: "#/components/requestBodies/Rank"}
      responses:
        "200": {$ref: "#/components/responses/Rank"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:recommend:
    parameters: [{$ref: "#/components/parameters/model"}]
    post:
      operationId: recommend
      summary: Recommend the best items of the catalogue to one user with the newest version
      requestBody: {$ref: "#/components/requestBodies/Recommend"}
      responses:
        "200": {$ref: "#/components/responses/Recommend"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:similar:
    parameters: [{$ref: "#/components/parameters/model"}]
    post:
      operationId: similar
      summary: List the items that go with the given ones, by the newest version
      requestBody: {$ref: "#/components/requestBodies/Similar"}
      responses:
        "200": {$ref: "#/components/responses/Recommend"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}:user_vector:
    parameters: [{$ref: "#/components/parameters/model"}]
    post:
      operationId: userVector
      summary: Compute the vector of one user with the newest version
      requestBody: {$ref: "#/components/requestBodies/UserVector"}
      responses:
        "200": {$ref: "#/components/responses/UserVector"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    get:
      operationId: statusVersion
      summary: Status of this version
      responses:
        "200": {$ref: "#/components/responses/Status"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}/metadata:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    get:
      operationId: metadataVersion
      summary: Inputs and outputs of this version as a TensorFlow Serving signature
      responses:
        "200": {description: The signature, content: {application/json: {schema: {type: object}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:predict:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    post:
      operationId: predictVersion
      summary: Score examples, sent as rows or columns, with this version
      requestBody: {$ref: "#/components/requestBodies/Predict"}
      responses:
        "200": {$ref: "#/components/responses/Predict"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:rank:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    post:
      operationId: rankVersion
      summary: Rank the candidates of one user with this version
      requestBody: {$ref: "#/components/requestBodies/Rank"}
      responses:
        "200": {$ref: "#/components/responses/Rank"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:recommend:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    post:
      operationId: recommendVersion
      summary: Recommend the best items of the catalogue to one user with this version
      requestBody: {$ref: "#/components/requestBodies/Recommend"}
      responses:
        "200": {$ref: "#/components/responses/Recommend"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:similar:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    post:
      operationId: similarVersion
      summary: List the items that go with the given ones, by this version
      requestBody: {$ref: "#/components/requestBodies/Similar"}
      responses:
        "200": {$ref: "#/components/responses/Recommend"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
  /v1/models/{model}/versions/{version}:user_vector:
    parameters: [{$ref: "#/components/parameters/model"}, {$ref: "#/components/parameters/version"}]
    post:
      operationId: userVectorVersion
      summary: Compute the vector of one user with this version
      requestBody: {$ref: "#/components/requestBodies/UserVector"}
      responses:
        "200": {$ref: "#/components/responses/UserVector"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
        "411": {$ref: "#/components/responses/NoLength"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/OtherType"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Busy"}
        default: {$ref: "#/components/responses/Error"}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: Required if the server runs with --token-file}
  parameters:
    model: {name: model, in: path, required: true, schema: {type: string, pattern: "^[A-Za-z0-9._-]+$"}}
    version: {name: version, in: path, required: true, schema: {type: string, pattern: "^[1-9][0-9]*$"}}
    json_bytes:
      name: Inference-Header-Content-Length
      in: header
      description: The length in bytes of the JSON part of the body, when binary tensor data follows it
      schema: {type: integer, minimum: 0}
  headers:
    model_version: {description: The model version that computed the scores, schema: {type: integer}}
  schemas:
    Error: {type: object, required: [error], properties: {error: {type: string}}}
    Server:
      type: object
      properties:
        name: {type: string}
        version: {type: string}
        extensions: {type: array, items: {type: string, enum: [binary_tensor_data]}}
    Description:
      type: object
      properties:
        name: {type: string}
        datatype: {type: string}
        shape: {type: array, items: {type: integer}}
    Value:
      description: An id, a number, a missing value (null, NaN or Infinity), or a list of these
      oneOf:
        - {type: string, nullable: true} # in OpenAPI 3.0, `nullable` only works beside `type`
        - {type: number}
        - {type: boolean}
        - {type: object, required: [b64], properties: {b64: {type: string, description: A base64-encoded string}}}
        - {type: array, items: {}}
    Param:
      description: The value of a parameter of the named scores, for this request. null keeps the bundle's value.
      oneOf: [{type: number, nullable: true}, {type: string, description: A number in a string}]
    UserOrId:
      description: The user's inputs, or the value of data.user alone
      anyOf: [{$ref: "#/components/schemas/User"}, {$ref: "#/components/schemas/Value"}]
    User:
      type: object
      nullable: true
      description: The values that all candidates have in common. A list counts once toward --max-values, unless a transformer encodes it with each candidate. Attention to it counts toward --max-work for each candidate.
      additionalProperties: {$ref: "#/components/schemas/Value"}
    Candidates:
      description: An array of rows or bare ids, or an object of columns
      anyOf:
        - type: array
          nullable: true
          items:
            anyOf:
              - {type: object, additionalProperties: {$ref: "#/components/schemas/Value"}}
              - {$ref: "#/components/schemas/Value"}
        - type: object
          additionalProperties: {type: array, items: {$ref: "#/components/schemas/Value"}}
    Events:
      description: The user's latest rows of the log, as an array of rows or an object of columns. They move that user's counters for this request.
      anyOf:
        - type: array
          nullable: true
          items: {type: object, additionalProperties: {$ref: "#/components/schemas/Value"}}
        - type: object
          additionalProperties: {type: array, items: {$ref: "#/components/schemas/Value"}}
    Log:
      type: object
      nullable: true
      maxProperties: 64
      description: Further columns for the rows in the log of lists. The model does not see them.
      additionalProperties:
        anyOf: [{type: string, nullable: true}, {type: number}, {type: boolean}]
    RequestId: {type: string, description: "The id of the list's rows in the log, if the server runs with --log-lists"}
    AbsentInputs: {type: array, items: {type: string}, description: "The inputs that some row did not name, and that were scored as missing"}
    WithFeatures: {type: boolean, nullable: true, description: Adds the values of the features to the response}
    Features:
      type: object
      description: The value of each feature, after side tables, counters and expressions, and before defaults and transforms
      additionalProperties:
        type: object
        required: [value, missing, unknown]
        properties:
          value: {$ref: "#/components/schemas/Value"}
          missing: {type: boolean}
          unknown: {type: boolean, description: "It has an id without an embedding row, or a level that training has not kept"}
          unknown_items: {type: array, items: {type: string}, description: Those of a list of ids}
          weights: {type: array, items: {type: number}, description: Those of a weighted list}
    Tensor:
      type: object
      required: [name, shape, datatype]
      properties:
        name: {type: string, description: "The name of an input, INPUT.lengths for the lengths of its lists, or events.COLUMN for a column of the events"}
        shape: {type: array, minItems: 1, maxItems: 2, items: {type: integer, minimum: 0}}
        datatype:
          type: string
          enum: [BOOL, INT8, INT16, INT32, INT64, UINT8, UINT16, UINT32, UINT64, FP16, BF16, FP32, FP64, BYTES]
        data: {type: array, nullable: true, items: {}, description: "The values, as a flat array or nested according to the shape"}
        parameters:
          type: object
          nullable: true
          properties: {binary_data_size: {type: integer, nullable: true, minimum: 0}}
  requestBodies:
    Infer:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [inputs]
            additionalProperties: false
            properties:
              model_name: {type: string, nullable: true, description: Ignored; the URL names the model}
              model_version: {type: string, nullable: true, description: Ignored; the URL names the version}
              id: {type: string, nullable: true}
              parameters:
                type: object
                nullable: true
                description: 'A member such as "params.a": 4 sets a parameter of the named scores for this request.'
                properties:
                  binary_data_output: {type: boolean, nullable: true}
                  with_features: {type: boolean, nullable: true, description: "Adds the output mtps.features, with the JSON of Features for each row"}
              inputs: {type: array, items: {$ref: "#/components/schemas/Tensor"}}
              outputs:
                type: array
                nullable: true
                description: The outputs to return. By default, all are returned.
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string}
                    parameters:
                      type: object
                      nullable: true
                      properties: {binary_data: {type: boolean, nullable: true}}
        application/octet-stream: {schema: {type: string, format: binary}}
    Predict:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: >
              Send either instances (rows) or inputs (columns). For a model with one input, you can omit its name:
              {"instances": [7, 8]} or {"inputs": [7, 8]}
            additionalProperties: false
            properties:
              signature_name: {type: string, nullable: true, description: Ignored}
              events: {$ref: "#/components/schemas/Events"}
              with_features: {$ref: "#/components/schemas/WithFeatures"}
              context:
                type: object
                nullable: true
                description: Values that all rows have in common. A row must not have its own value for these inputs.
                additionalProperties: {$ref: "#/components/schemas/Value"}
              params:
                type: object
                nullable: true
                description: Other values for parameters of the named scores
                additionalProperties: {$ref: "#/components/schemas/Param"}
              instances:
                type: array
                nullable: true
                items:
                  anyOf:
                    - {type: object, additionalProperties: {$ref: "#/components/schemas/Value"}}
                    - {$ref: "#/components/schemas/Value"}
              inputs:
                anyOf:
                  - type: object
                    nullable: true
                    additionalProperties: {type: array, items: {$ref: "#/components/schemas/Value"}}
                  - {type: array, items: {$ref: "#/components/schemas/Value"}}
    Rank:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: >
              Send candidates, under this name or as examples, instances or inputs. An input cannot have a value
              both for the user and for a candidate.
            additionalProperties: false
            properties:
              user: {$ref: "#/components/schemas/User"}
              context: {$ref: "#/components/schemas/User"}
              candidates: {$ref: "#/components/schemas/Candidates"}
              examples: {$ref: "#/components/schemas/Candidates"}
              instances: {$ref: "#/components/schemas/Candidates"}
              inputs: {$ref: "#/components/schemas/Candidates"}
              item:
                type: string
                nullable: true
                description: The input that bare ids are values of. By default, the only one for which the user has no value, apart from the time.
              top_k: {type: integer, nullable: true, minimum: 0, description: "How many candidates to return. By default, all."}
              by:
                type: string
                nullable: true
                description: The named score or task to rank by. By default, the first named score, or else the task that was first before any was added.
              params:
                type: object
                nullable: true
                description: Other values for parameters of the named scores
                additionalProperties: {$ref: "#/components/schemas/Param"}
              signature_name: {type: string, nullable: true, description: Ignored}
              events: {$ref: "#/components/schemas/Events"}
              with_features: {$ref: "#/components/schemas/WithFeatures"}
              log: {$ref: "#/components/schemas/Log"}
    Recommend:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: The model needs a retrieval task. An input cannot be both in user and in context.
            additionalProperties: false
            properties:
              user: {$ref: "#/components/schemas/UserOrId"}
              context: {$ref: "#/components/schemas/User"}
              events: {$ref: "#/components/schemas/Events"}
              top_k: {type: integer, nullable: true, minimum: 0, description: "How many items to return. By default, 20."}
              candidates:
                type: integer
                nullable: true
                minimum: 0
                description: How many items are retrieved and ranked. By default, 200; always at least top_k.
              by:
                type: string
                nullable: true
                description: The named score or task to rank by. By default, the first named score, or else the retrieval task.
              params:
                type: object
                nullable: true
                description: Other values for parameters of the named scores
                additionalProperties: {$ref: "#/components/schemas/Param"}
              filter: {type: string, nullable: true, description: "An expression over the item's columns and counters that must be true"}
              exclude: {type: array, nullable: true, description: Ids of items to leave out, items: {$ref: "#/components/schemas/Value"}}
              max_per:
                type: object
                nullable: true
                maxProperties: 8
                description: For columns of the item, the most items of the list that may have the same value
                additionalProperties: {type: integer, nullable: true, minimum: 1}
              keep_seen: {type: boolean, nullable: true, description: Also recommend items that the user has seen}
              drop_seen: {type: boolean, nullable: true, description: Recommend only new items even if the model allows repeats}
              after: {type: string, nullable: true, maxLength: 50006, description: The `next` of the previous page}
              explore:
                type: object
                nullable: true
                description: Samples the list from the scores, and reserves a share of its places for new items
                additionalProperties: false
                properties:
                  temperature: {type: number, nullable: true, minimum: 0, description: "In standard deviations of the candidates' scores. By default, 0.25."}
                  new_share: {type: number, nullable: true, minimum: 0, maximum: 1, description: "By default, 0.05."}
                  new_if: {type: string, nullable: true, description: "An expression like a filter that is true for new items. By default, those with fewer than 10 positive training rows are new."}
                  seed: {type: integer, nullable: true, minimum: 0, description: "By default, a random one."}
              log: {$ref: "#/components/schemas/Log"}
    Similar:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: The members of a request to recommend, and the items whose related ones are wanted
            additionalProperties: false
            required: [items]
            properties:
              items:
                description: An item or a list of them, the newest last. An item is an id, or an object with its columns.
                anyOf:
                  - {type: string}
                  - {type: number}
                  - {type: object, additionalProperties: {$ref: "#/components/schemas/Value"}}
                  - {type: array, minItems: 1, maxItems: 256, items: {$ref: "#/components/schemas/UserOrId"}}
              user: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/user"}
              context: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/context"}
              events: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/events"}
              top_k: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/top_k"}
              candidates: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/candidates"}
              by: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/by"}
              params: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/params"}
              filter: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/filter"}
              exclude: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/exclude"}
              max_per: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/max_per"}
              keep_seen: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/keep_seen"}
              drop_seen: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/drop_seen"}
              after: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/after"}
              explore: {$ref: "#/components/requestBodies/Recommend/content/application~1json/schema/properties/explore"}
              log: {$ref: "#/components/schemas/Log"}
    UserVector:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: The model needs a retrieval task or two towers.
            additionalProperties: false
            properties:
              user: {$ref: "#/components/schemas/UserOrId"}
              context: {$ref: "#/components/schemas/User"}
              events: {$ref: "#/components/schemas/Events"}
  responses:
    Error:
      description: An error that any endpoint can return (see the introduction)
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    BadRequest:
      description: >
        The body is not valid JSON, or does not match the model's inputs. The message names the row and the input.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotFound:
      description: There is no model with this name, or this version is not loaded
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoLength:
      description: The request has neither a Content-Length nor chunked encoding
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TooLarge:
      description: The request exceeds --max-body, --max-rows, --max-values or --max-work
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    OtherType:
      description: The Content-Type is not supported, or the body has a Content-Encoding
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Failed:
      description: Scoring failed because of an internal error
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Busy:
      description: >
        The server has too many connections or requests, lacks the memory for this request, or has no version of the model yet
      headers: {Retry-After: {description: Seconds to wait before retrying, schema: {type: integer}}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Ready:
      description: 200 if ready; 503 if the server is shutting down or the model has no version yet
      content:
        application/json:
          schema: {type: object, properties: {name: {type: string}, ready: {type: boolean}}}
    Model:
      description: The model metadata
      content:
        application/json:
          schema:
            type: object
            properties:
              name: {type: string}
              versions: {type: array, items: {type: string}}
              platform: {type: string}
              inputs: {type: array, items: {$ref: "#/components/schemas/Description"}}
              outputs: {type: array, items: {$ref: "#/components/schemas/Description"}}
              optional_inputs:
                type: array
                description: The columns that the bundle provides unless a request has them. Absent if there are none.
                items: {$ref: "#/components/schemas/Description"}
              event_inputs:
                type: array
                description: The columns that are read of events. Absent if the model takes none.
                items: {$ref: "#/components/schemas/Description"}
              parameters:
                type: object
                description: Facts about the version, and "params.NAME" with the value of each parameter of the named scores
    Status:
      description: The loaded versions
      content:
        application/json:
          schema:
            type: object
            properties:
              model_version_status:
                type: array
                items:
                  type: object
                  properties:
                    version: {type: string}
                    state: {type: string, enum: [AVAILABLE]}
                    status: {type: object}
              name: {type: string}
              ready: {type: boolean}
    Infer:
      description: One tensor for each task and named score. A missing score is null, or NaN in binary data.
      headers: {Mtps-Model-Version: {$ref: "#/components/headers/model_version"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              model_name: {type: string}
              model_version: {type: string}
              id: {type: string}
              parameters: {type: object, properties: {absent_inputs: {type: string, description: Their names with commas between them}}}
              outputs: {type: array, items: {$ref: "#/components/schemas/Tensor"}}
        application/octet-stream: {schema: {type: string, format: binary}}
    Predict:
      description: The tasks and named scores, by row (predictions) or by name (outputs). A missing score is null.
      headers: {Mtps-Model-Version: {$ref: "#/components/headers/model_version"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              features: {type: array, items: {$ref: "#/components/schemas/Features"}}
              absent_inputs: {$ref: "#/components/schemas/AbsentInputs"}
              predictions:
                type: array
                items:
                  anyOf:
                    - {type: object, additionalProperties: {type: number, nullable: true}}
                    - {type: number, nullable: true, description: "The form for a model with one output, if the server runs with --plain-output"}
              outputs:
                anyOf:
                  - {type: object, additionalProperties: {type: array, items: {type: number, nullable: true}}}
                  - {type: array, items: {type: number, nullable: true}, description: "The form for a model with one output, if the server runs with --plain-output"}
    Recommend:
      description: The best items in order. There are fewer than top_k only if the request allows no further item.
      headers: {Mtps-Model-Version: {$ref: "#/components/headers/model_version"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              by: {type: string}
              absent_inputs: {$ref: "#/components/schemas/AbsentInputs"}
              retrieved_by:
                type: string
                enum: [model, popularity]
                description: A user whom the model does not know gets the items that are popular lately.
              items:
                type: array
                items:
                  type: object
                  properties:
                    id: {type: string}
                    scores: {type: object, additionalProperties: {type: number, nullable: true}}
                    probability: {type: number, description: "Of an explored list: the chance of this place, given the items above it"}
              next: {type: string, description: Send it as `after` to get the next page}
              seed: {type: integer, description: It repeats an explored list}
              request_id: {$ref: "#/components/schemas/RequestId"}
    UserVector:
      description: The user's vector, which fits those that `mtps export --item-vectors` writes for the same version
      headers: {Mtps-Model-Version: {$ref: "#/components/headers/model_version"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              absent_inputs: {$ref: "#/components/schemas/AbsentInputs"}
              vector: {type: array, items: {type: number, nullable: true}}
    Rank:
      description: The best candidates in order. Equal scores keep the request's order, and missing ones (null) come last.
      headers: {Mtps-Model-Version: {$ref: "#/components/headers/model_version"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              request_id: {$ref: "#/components/schemas/RequestId"}
              by: {type: string}
              absent_inputs: {$ref: "#/components/schemas/AbsentInputs"}
              ranking:
                type: array
                items:
                  type: object
                  properties:
                    index: {type: integer, description: "The candidate's place in the request, from 0"}
                    features: {$ref: "#/components/schemas/Features"}
                    scores: {type: object, additionalProperties: {type: number, nullable: true}}
