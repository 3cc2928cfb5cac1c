"""Makes the buckets and credentials that `Scripts/locked-s3-server.sh` describes."""

import json
import os
import sys

import boto3
from botocore.config import Config

APPEND_ONLY = ["s3:GetObject", "s3:ListBucket", "s3:PutObject"]


def write_credentials(path: str, **values: str) -> None:
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
        file.writelines(f"{name} = {value}\n" for name, value in values.items())


def main(folder: str, port: str) -> None:
    root = {
        "aws_access_key_id": os.environ["MINIO_ROOT_USER"],
        "aws_secret_access_key": os.environ["MINIO_ROOT_PASSWORD"],
    }
    # The retries wait for the server to start.
    options = {
        "endpoint_url": f"http://127.0.0.1:{port}",
        "region_name": "us-east-1",
        "config": Config(retries={"max_attempts": 10}, proxies={}),
    }
    s3 = boto3.client("s3", **options, **root)
    s3.create_bucket(Bucket="append-only")
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 14}}
    s3.put_object_lock_configuration(
        Bucket="locked", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule}
    )
    statement = {"Effect": "Allow", "Action": APPEND_ONLY, "Resource": ["arn:aws:s3:::*"]}
    limited = boto3.client("sts", **options, **root).assume_role(
        RoleArn="arn:minio:iam:::role/unused",
        RoleSessionName="append-only",
        Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
    )["Credentials"]
    write_credentials(f"{folder}/locked", **root)
    write_credentials(
        f"{folder}/append-only",
        aws_access_key_id=limited["AccessKeyId"],
        aws_secret_access_key=limited["SecretAccessKey"],
        aws_session_token=limited["SessionToken"],
    )
    print("ready", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
