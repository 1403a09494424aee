FROM golang AS source
# A program without C runs in an empty image.
ENV CGO_ENABLED=0
WORKDIR /src
COPY go.mod go.sum ./

# What slipway start runs. It has compiled the libraries, and compiles the rest after each change,
# without debug information, because this is faster.
FROM source AS development
ENV GOFLAGS="-gcflags=all=-dwarf=false -ldflags=-s"
RUN go build github.com/gomodule/redigo/redis github.com/jackc/pgx/v5/pgxpool \
  github.com/aws/aws-sdk-go-v2/aws/signer/v4 net/http net/smtp
COPY develop.go .
RUN go build -o /bin/shop develop.go
COPY . .

FROM source AS build
COPY . .
RUN --mount=type=cache,target=/root/.cache --mount=type=cache,target=/go/pkg go build -o /out/shop .
FROM scratch
COPY page.html /
COPY --from=build /etc/ssl/certs/ /etc/ssl/certs/
COPY --from=build /out/shop /bin/shop
