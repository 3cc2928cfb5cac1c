"""Tries a node's DICOM services with pynetdicom, in the folder that DICOMStage.swift prepares.

usage: dimse.py PORT RECEIVER_PORT
"""

import contextlib
import random
import socket
import ssl
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

from pydicom import Dataset, FileMetaDataset, uid
from pynetdicom import AE, Association, _config, build_role, evt, sop_class
from pynetdicom.dsutils import encode, encode_file_meta

PORT, RECEIVER_PORT = int(sys.argv[1]), int(sys.argv[2])
IMAGE = sop_class.SecondaryCaptureImageStorage
FIND = sop_class.StudyRootQueryRetrieveInformationModelFind
MOVE = sop_class.StudyRootQueryRetrieveInformationModelMove
GET = sop_class.PatientRootQueryRetrieveInformationModelGet
IMPLICIT, EXPLICIT = uid.ImplicitVRLittleEndian, uid.ExplicitVRLittleEndian
SYNTAXES = [
    IMPLICIT,
    EXPLICIT,
    uid.ExplicitVRBigEndian,
    uid.DeflatedExplicitVRLittleEndian,
    uid.RLELossless,
]
# More than one PDU.
PIXELS = random.Random(1).randbytes(384 * 384)
received: list[tuple[str, bytes]] = []


def data_set(**values: object) -> Dataset:
    result = Dataset()
    result.update(values)
    return result


def image(number: int, syntax: uid.UID) -> Dataset:
    result = data_set(
        SpecificCharacterSet="ISO_IR 144", PatientName="Иванов^Пётр", PatientID="P1", Modality="OT",
        SOPClassUID=IMAGE, StudyInstanceUID="2.25.5", SeriesInstanceUID="2.25.5.1",
        SOPInstanceUID=f"2.25.5.1.{number}", InstanceNumber=number, Rows=384, Columns=384,
        SamplesPerPixel=1, PhotometricInterpretation="MONOCHROME2", BitsAllocated=8, BitsStored=8,
        HighBit=7, PixelRepresentation=0, PixelData=PIXELS,
    )
    result.file_meta = FileMetaDataset()
    result.file_meta.TransferSyntaxUID = EXPLICIT if syntax.is_compressed else syntax
    if syntax.is_compressed:
        result.compress(syntax, generate_instance_uid=False)
    return result


def tls(purpose: ssl.Purpose, name: str = "peer") -> ssl.SSLContext:
    context = ssl.create_default_context(purpose, cafile="node.pem")
    context.load_cert_chain(f"{name}.pem", f"{name}.key")
    context.verify_mode = ssl.CERT_REQUIRED
    return context


def receive(event: evt.Event) -> int:
    received.append((event.context.transfer_syntax, event.dataset.PixelData))
    return 0


@contextlib.contextmanager
def associated(title: str, syntaxes: list[uid.UID]) -> Iterator[Association]:
    entity = AE(title)
    for service in (FIND, MOVE, GET):
        entity.add_requested_context(service, syntaxes[0])
    for syntax in syntaxes:
        entity.add_requested_context(IMAGE, syntax)
    received.clear()
    association = entity.associate(
        "127.0.0.1", PORT, ae_title="CAIRN", evt_handlers=[(evt.EVT_C_STORE, receive)],
        ext_neg=[build_role(IMAGE, scu_role=True, scp_role=True)],
        tls_args=(tls(ssl.Purpose.SERVER_AUTH), "127.0.0.1") if title == "SECURE" else None,
    )
    # Under load, pynetdicom's polling thread can miss its pause and discard a quick response.
    take = association.dimse.get_msg
    association.dimse.get_msg = lambda block=False: take(block) if block else (None, None)
    association.dimse_timeout = association.network_timeout = 120
    try:
        yield association
    finally:
        association.release()
    assert association.is_released


def expect(responses: Iterator[tuple[Dataset, Dataset | None]], status: int) -> Dataset:
    last = list(responses)[-1][0]
    assert last.get("Status") == status, last
    return last


IMAGES = [image(number, syntax) for number, syntax in enumerate(SYNTAXES)]
STORED = [(syntax, one.PixelData) for syntax, one in zip(SYNTAXES, IMAGES)]
STUDY = data_set(QueryRetrieveLevel="STUDY", StudyInstanceUID="2.25.5")


def store_and_get() -> None:
    with associated("SECURE", SYNTAXES) as link:
        assert [link.send_c_store(one).Status for one in IMAGES] == [0] * len(IMAGES)
        expect(link.send_c_get(data_set(QueryRetrieveLevel="PATIENT", PatientID="P1"), GET), 0)
        assert received == STORED
    with associated("VIEWER", [IMPLICIT]) as link:
        expect(link.send_c_get(STUDY, GET), 0)
        assert received == [(IMPLICIT, PIXELS)] * len(IMAGES)
        link.bind(evt.EVT_C_STORE, lambda _: link.send_c_cancel(7, query_model=GET) or 0)
        last = expect(link.send_c_get(STUDY, GET, msg_id=7), 0xFE00)
        assert last.NumberOfRemainingSuboperations == len(IMAGES) - 1


def find() -> None:
    with associated("VIEWER", [uid.ExplicitVRBigEndian]) as link:
        query = data_set(
            SpecificCharacterSet="ISO_IR 144", QueryRetrieveLevel="IMAGE", PatientName="иван*",
            InstanceNumber=1, Rows=None,
        )
        found = [(one.PatientName, one.Rows) for _, one in link.send_c_find(query, FIND) if one]
        assert found == [("Иванов^Пётр", 384)], found
        expect(link.send_c_find(data_set(PatientID="P1"), FIND), 0xA900)
        for everything in ("", "*"):
            query = data_set(QueryRetrieveLevel="PATIENT", PatientID=everything)
            expect(link.send_c_get(query, GET), 0xA900)
        last = expect(link.send_c_get(STUDY, GET), 0xB000)
        assert (last.NumberOfCompletedSuboperations, last.NumberOfFailedSuboperations) == (1, 4)
    for title in ("ANYONE", "CT1"):
        with associated(title, [IMPLICIT]) as link:
            expect(link.send_c_find(STUDY, FIND), 0x0124)
            expect(link.send_c_get(STUDY, GET), 0x0124)
            expect(link.send_c_move(STUDY, "VIEWER", MOVE), 0x0124)


def move() -> None:
    receiver = AE("SECURE")
    receiver.add_supported_context(IMAGE, SYNTAXES)
    with associated("VIEWER", [EXPLICIT]) as link:
        for title, status in (("NOBODY", 0xA801), ("CT1", 0xA801), ("SECURE", 0xA702)):
            expect(link.send_c_move(STUDY, title, MOVE), status)
        server = receiver.start_server(
            ("127.0.0.1", RECEIVER_PORT), block=False, evt_handlers=[(evt.EVT_C_STORE, receive)]
        )
        for name, status, images in (("stranger", 0xA702, []), ("peer", 0, STORED)):
            server.ssl_context = tls(ssl.Purpose.CLIENT_AUTH, name)
            expect(link.send_c_move(STUDY, "SECURE", MOVE), status)
            assert received == images
        server.shutdown()


def dropped(data: bytes) -> None:
    """Sends bytes, and waits until the node closes the connection."""
    with socket.create_connection(("127.0.0.1", PORT), timeout=120) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(data)
            while connection.recv(4096):
                pass


def malformed() -> None:
    nested = struct.pack("<HHiHHi", 0x0040, 0xA730, -1, 0xFFFE, 0xE000, -1) * 50_000
    truncated = struct.pack("<HHI", 0x0010, 0x0010, 0xFFFF_FFF0)
    _config.STORE_SEND_CHUNKED_DATASET = True
    meta = FileMetaDataset(IMAGES[0].file_meta)
    meta.MediaStorageSOPClassUID, meta.MediaStorageSOPInstanceUID = IMAGE, "2.25.6"
    other = encode(IMAGES[0], True, True)
    with associated("CT1", [IMPLICIT]) as link:
        for body, status in ((nested, 0xC000), (truncated, 0xC000), (other, 0xA900)):
            Path("bad.dcm").write_bytes(bytes(128) + b"DICM" + encode_file_meta(meta) + body)
            response = link.send_c_store("bad.dcm")
            assert response.Status == status and response.ErrorComment, response
    dropped(b"GET / HTTP/1.1\r\n\r\n")
    dropped(b"\x01\0\xff\xff\xff\xff")


for part in (malformed, store_and_get, find, move):
    part()
