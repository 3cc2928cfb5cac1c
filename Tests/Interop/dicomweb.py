"""Stores, finds and retrieves DICOM files with dicomweb-client, and compares with pydicom.

usage: dicomweb.py URL TOKEN [FILE...]

Without files it takes some that pydicom brings. It exits with an error at the first difference.
"""

import io
import math
import sys
import warnings
from pathlib import Path
from urllib.parse import urlsplit

import numpy
import pydicom
from dicomweb_client import DICOMwebClient
from PIL import Image
from pydicom import Dataset
from pydicom.uid import ExplicitVRLittleEndian

BUNDLED = ["CT_small", "MR_small_implicit", "MR_small_RLE", "rtdose", "test-SR"]


def same(served: object, read: object) -> bool:
    """Whether two values of DICOM JSON agree, apart from padding and the notation of numbers."""
    if isinstance(served, float) or isinstance(read, float):
        return math.isclose(float(str(served)), float(str(read)), rel_tol=1e-9)
    if isinstance(served, dict) and isinstance(read, dict):
        return all(same(served.get(group), read.get(group)) for group in {*served, *read})
    return str(served or "").strip().rstrip("^") == str(read or "").strip().rstrip("^")


def compare(client: DICOMwebClient, served: dict, read: Dataset, is_plain: bool) -> None:
    """Compares each attribute, and fetches bulk data. pydicom alone knows private types."""
    elements = [element for element in read if element.tag.element and element.tag.group != 0xFFFC]
    assert set(served) == {f"{element.tag:08X}" for element in elements}, "other attributes"
    for element in elements:
        attribute = served[f"{element.tag:08X}"]
        if element.tag.is_private and attribute["vr"] == "UN":
            continue
        if element.VR == "SQ":
            for item, own in zip(attribute.get("Value", []), element.value, strict=True):
                compare(client, item, own, is_plain)
        elif "BulkDataURI" in attribute:
            assert attribute["BulkDataURI"].startswith(client.base_url + "/"), attribute
            if is_plain and isinstance(element.value, bytes):
                bulk = client.retrieve_bulkdata(attribute["BulkDataURI"])
                assert bulk == [element.value], f"bulk data {element.tag}"
        elif element.keyword != "SpecificCharacterSet":
            expected = element.to_json_dict(None, 1024)
            assert attribute["vr"] == expected["vr"], f"type of {element.tag}"
            assert attribute.get("InlineBinary") == expected.get("InlineBinary"), element.tag
            pairs = zip(attribute.get("Value", []), expected.get("Value", []))
            assert all(same(*pair) for pair in pairs), (element.tag, attribute, expected)
            assert element.is_empty or len(attribute.get("Value", [])) == len(
                expected.get("Value", [])
            ), element.tag


def check_pixels(client: DICOMwebClient, uids: tuple[str, str, str], read: Dataset) -> None:
    """The last frame as stored, uncompressed and rendered."""
    syntax, count = read.file_meta.TransferSyntaxUID, int(read.get("NumberOfFrames") or 1)
    if syntax.is_compressed:
        frames = list(pydicom.encaps.generate_frames(read.PixelData, number_of_frames=count))
        assert client.retrieve_instance_frames(*uids, [count]) == frames[-1:], "stored frame"
    [plain] = client.retrieve_instance_frames(*uids, [count], ("application/octet-stream",))
    is_lossless = syntax.name.startswith(("Explicit", "Implicit", "Deflated", "RLE"))
    if is_lossless and read.BitsAllocated > 1 and read.PhotometricInterpretation.startswith("MONO"):
        last = read.pixel_array.reshape(count, -1)[-1]
        assert plain == last.astype(last.dtype.newbyteorder("<")).tobytes(), "uncompressed frame"
    else:
        samples = 2 if read.PhotometricInterpretation == "YBR_FULL_422" else read.SamplesPerPixel
        bits = read.Rows * read.Columns * samples * read.BitsAllocated
        assert len(plain) == (bits + 7) // 8, "size of the uncompressed frame"
    png = client.retrieve_instance_frames_rendered(*uids, [count], media_types=("image/png",))
    picture = Image.open(io.BytesIO(png))
    assert picture.size == (read.Columns, read.Rows), "size of the rendered frame"
    if read.PhotometricInterpretation == "RGB" and is_lossless and read.BitsAllocated == 8:
        colours = read.pixel_array.reshape(count, read.Rows, read.Columns, 3)[-1]
        assert numpy.array_equal(numpy.asarray(picture), colours), "rendered colours"


def check(client: DICOMwebClient, path: Path) -> None:
    read = pydicom.dcmread(path)
    uids = (read.StudyInstanceUID, read.SeriesInstanceUID, read.SOPInstanceUID)
    stored = client.store_instances([pydicom.dcmread(path)])
    assert "WarningReason" not in stored.ReferencedSOPSequence[0], stored
    assert stored.ReferencedSOPSequence[0].ReferencedSOPInstanceUID == uids[2]

    studies = client.search_for_studies(search_filters={"PatientID": read.get("PatientID", "")})
    assert uids[0] in [Dataset.from_json(study).StudyInstanceUID for study in studies], "study"
    series = client.search_for_series(uids[0], search_filters={"SeriesInstanceUID": uids[1]})
    assert Dataset.from_json(series[0]).get("Modality") == read.get("Modality"), "series"
    assert len(client.search_for_instances(search_filters={"SOPInstanceUID": uids[2]})) == 1

    syntax = read.file_meta.TransferSyntaxUID
    is_plain = syntax.is_little_endian and not syntax.is_compressed
    compare(client, client.retrieve_instance_metadata(*uids), read, is_plain)
    back = client.retrieve_instance(*uids)
    assert back.file_meta.TransferSyntaxUID == syntax
    assert back.get("PixelData") == read.get("PixelData")
    if syntax != ExplicitVRLittleEndian:
        plain = client.retrieve_instance(*uids, (("application/dicom", ExplicitVRLittleEndian),))
        assert plain.file_meta.TransferSyntaxUID == ExplicitVRLittleEndian, "conversion"
        assert plain.SOPInstanceUID == uids[2], "conversion"
    if "PixelData" in read:
        check_pixels(client, uids, read)


def main() -> None:
    warnings.simplefilter("ignore")
    url, token, *names = sys.argv[1:]
    # The client leaves the port out of Host, and a node on a port that the system chose cannot
    # add it to its links.
    headers = {"Authorization": f"Bearer {token}", "X-Forwarded-Host": urlsplit(url).netloc}
    client = DICOMwebClient(url, headers=headers)
    bundled = Path(pydicom.__file__).parent / "data/test_files"
    paths = [Path(name) for name in names] or [bundled / f"{name}.dcm" for name in BUNDLED]
    for path in paths:
        print(path.name, flush=True)
        check(client, path)
    study = pydicom.dcmread(paths[0]).StudyInstanceUID
    assert len(client.retrieve_study(study)) == len(client.retrieve_study_metadata(study)) > 0
    print(f"checked {len(paths)} files")


if __name__ == "__main__":
    main()
