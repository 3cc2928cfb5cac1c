"""A scanner and another PACS, for ScannerDayTests.swift.

usage: scanner.py PORT RECEIVER_PORT PART...
"""

import contextlib
import queue
import random
import subprocess
import sys
import threading
import time
from pathlib import Path

from pydicom import Dataset, FileMetaDataset, dcmread, uid
from pynetdicom import AE, evt, sop_class

PORT, RECEIVER_PORT = int(sys.argv[1]), int(sys.argv[2])
IMAGE, NOTE = sop_class.CTImageStorage, sop_class.KeyObjectSelectionDocumentStorage
FIND = sop_class.StudyRootQueryRetrieveInformationModelFind
WORKLIST = sop_class.ModalityWorklistInformationFind
STEP, COMMIT = sop_class.ModalityPerformedProcedureStep, sop_class.StorageCommitmentPushModel
ADA = dict(PatientID="A1", PatientName="Reed^Ada", PatientBirthDate="19900102")
ALPHA = dict(PatientID="T9", PatientName="Trauma^Alpha", PatientBirthDate="19800203",
             IssuerOfPatientID="HIS")
NODE = ["-aet", "VIEWER", "-aec", "CAIRN", "127.0.0.1", str(PORT)]
arrived = queue.Queue()


def item(**values):
    result = Dataset()
    result.update(values)
    return result


def same(got, wanted):
    assert got == wanted, f"{got} is not {wanted}"


def image(study, number=1, **values):
    result = item(
        SOPClassUID=IMAGE, StudyInstanceUID=f"2.25.{study}", SeriesInstanceUID=f"2.25.{study}.0",
        SOPInstanceUID=f"2.25.{study}.{number}", Modality="CT",
        **({} if "PatientID" in values else ALPHA))
    result.update(values)
    result.file_meta = FileMetaDataset()
    result.file_meta.TransferSyntaxUID = uid.ExplicitVRLittleEndian
    return result


def reference(instance, kind=IMAGE):
    return item(ReferencedSOPClassUID=kind, ReferencedSOPInstanceUID=instance)


def reported(event):
    report = event.event_information
    arrived.put((event.assoc.is_acceptor, event.event_type,
                 [one.ReferencedSOPInstanceUID for one in report.get("ReferencedSOPSequence", [])],
                 [one.FailureReason for one in report.get("FailedSOPSequence", [])]))
    return 0, None


def await_reports():
    """pynetdicom answers a report on a thread that ends by marking the association as not paused.
    A request or a release that has paused it just before would then wait for ever."""
    for thread in threading.enumerate():
        if "_serve_request" in thread.name:
            thread.join()


@contextlib.contextmanager
def associated(title="VIEWER", on_report=reported):
    entity = AE(title)
    for service in (IMAGE, NOTE, FIND, WORKLIST, STEP, COMMIT):
        entity.add_requested_context(service)
    link = entity.associate(
        "127.0.0.1", PORT, ae_title="CAIRN", evt_handlers=[(evt.EVT_N_EVENT_REPORT, on_report)])
    # Under load, pynetdicom's polling thread can miss its pause and discard a quick response.
    take = link.dimse.get_msg
    link.dimse.get_msg = lambda block=False: take(block) if block else (None, None)
    link.dimse_timeout = link.network_timeout = 120
    try:
        yield link
    finally:
        await_reports()
        link.release()


@contextlib.contextmanager
def listening(refusals=()):
    statuses = iter(refusals)

    def stored(event):
        status = next(statuses, 0)
        if status == 0:
            arrived.put(event.dataset)
        return status

    entity = AE("VIEWER")
    entity.add_supported_context(IMAGE)
    entity.add_supported_context(NOTE)
    entity.add_supported_context(COMMIT, scu_role=False, scp_role=True)
    server = entity.start_server(("127.0.0.1", RECEIVER_PORT), block=False, evt_handlers=[
        (evt.EVT_C_STORE, stored), (evt.EVT_N_EVENT_REPORT, reported)])
    yield
    while server.active_associations:
        time.sleep(0.05)
    server.shutdown()


def find(link, model, status=0, **keys):
    responses = list(link.send_c_find(item(**keys), model))
    same((responses[-1][0].Status, keys), (status, keys))
    return [one for _, one in responses[:-1]]


def listed(link, modality="", state="", **keys):
    step = item(Modality=modality, ScheduledProcedureStepStatus=state)
    found = find(link, WORKLIST, AccessionNumber="", ScheduledProcedureStepSequence=[step], **keys)
    return sorted(one.AccessionNumber for one in found)


def store(*images, title="CT1", status=0):
    with associated(title) as link:
        same([link.send_c_store(one).Status for one in images], [status] * len(images))


def worklist():
    facts = dict(Allergies="Iodinated contrast", PregnancyStatus=3, PatientWeight=71,
                 AdmissionID="V7", CurrentPatientLocation="W4 12 B",
                 ReferringPhysicianName="Ode^Tom")
    with associated("CT1") as link:
        (one,) = find(link, WORKLIST, PatientID="A1", MedicalAlerts="", **dict.fromkeys(facts))
        same({key: one.get(key) for key in facts}, facts)
        same(" ".join(one.MedicalAlerts), "Long story. " * 6 + "Pacemaker")
        for key, value in facts.items():
            same(listed(link, **{key: value}), ["A1"])
        same(listed(link, RequestedProcedureCodeSequence=[item(CodeValue="X3")]), ["A3"])
        same([listed(link, one) for one in ("MR", "CR", "OT")], [[], ["A4", "A5"], ["A6"]])


def steps():
    with associated("CT1") as link:
        def begin(number, patient, *orders):
            named = [item(StudyInstanceUID="2.25.1", AccessionNumber=f"A{one}",
                          ScheduledProcedureStepID=f"S{one}") for one in orders]
            step = item(PerformedProcedureStepStatus="IN PROGRESS", Modality="CT", **patient,
                        ScheduledStepAttributesSequence=named)
            return link.send_n_create(step, STEP, f"2.25.9{number}")[0].Status

        def end(number, state, **values):
            change = item(PerformedProcedureStepStatus=state, **values)
            return link.send_n_set(change, STEP, f"2.25.9{number}")[0].Status

        same([begin(1, ADA, 2), begin(1, ADA, 1, 2), end(1, "COMPLETED")], [0x106, 0x106, 0x112])
        same([begin(1, ALPHA, 2, 3), begin(1, ALPHA, 2, 3), begin(2, ADA, 1)], [0, 0x111, 0])
        same(listed(link, state="STARTED"), ["A1", "A2", "A3"])
        same([end(1, "DONE"), end(1, "COMPLETED"), end(1, "DISCONTINUED")], [0x106, 0, 0x110])
        why = [item(CodeValue="110514", CodingSchemeDesignator="DCM")]
        same(end(2, "DISCONTINUED", PerformedProcedureStepDiscontinuationReasonCodeSequence=why), 0)
        same([listed(link, "CT"), listed(link, "CT", "SCHEDULED")], [["A1"], ["A1"]])
        walk_in = dict(PatientID="N5", PatientName="New^Ned")
        same([begin(3, walk_in), end(3, "COMPLETED")], [0, 0])
    store(image(5, StudyDate="20200101", StudyTime="12", **walk_in))


def ask(link, *references, status=0):
    await_reports()
    request = item(TransactionUID=uid.generate_uid(), ReferencedSOPSequence=list(references))
    same(link.send_n_action(request, 1, COMMIT, COMMIT + ".1")[0].Status, status)


def commit():
    store(image(1, StudyDate="20240302", StudyTime="233000", BodyPartExamined="HEAD",
                ProcedureCodeSequence=[item(CodeValue="X2"), item(CodeValue="X3")]))
    store(image(1, 2, **ADA), status=0xB000)
    good = reference("2.25.1.1")
    with associated("CT1") as link:
        ask(link, status=0x115)
        ask(link, good, reference("2.25.404"), reference("2.25.1.2"), reference("2.25.5.1", NOTE))
        same(arrived.get(timeout=120), (False, 2, ["2.25.1.1"], [0x112, 0x112, 0x119]))
    # The scanner hangs up, and listens only later.
    with associated(on_report=lambda _: (0x110, None)) as link:
        ask(link, good)
    with listening(), associated(on_report=lambda _: (0x110, None)) as link:
        ask(link, good)
        same([arrived.get(timeout=120) for _ in range(2)], [(True, 1, ["2.25.1.1"], [])] * 2)


def match():
    store(image(6, **ADA))
    with associated() as link:
        for keys, wanted in [
            (dict(StudyDate="20240302-20240303", StudyTime="2200-0600"), "16"),
            (dict(PatientName="trauma^alpha^*"), "1"), (dict(PatientID=["T9", "N5"]), "15"),
            (dict(BodyPartExamined="HEAD"), "1"), (dict(SOPClassesInStudy=IMAGE), "156"),
            (dict(ProcedureCodeSequence=[item(CodeValue="X3")]), "1"),
        ]:
            found = find(link, FIND, QueryRetrieveLevel="STUDY", **keys)
            same("".join(sorted(one.StudyInstanceUID[-1] for one in found)), wanted)
        same(len(found[0].ProcedureCodeSequence), 1)
        find(link, FIND, 0xA900, QueryRetrieveLevel="STUDY", StudyTime="2200-0600")


def acquire():
    store(image(2, Modality="MR"), *(image(1, number) for number in range(1, 19)))
    store(image(3), image(1, 99), title="VIEWER")


def forwarded():
    with listening(refusals=[0, 0xA700]):
        same({arrived.get(timeout=120).SOPInstanceUID for _ in range(18)},
             {f"2.25.1.{number}" for number in range(1, 19)})
        store(image(1, 2, ImageComments="Corrected"))
        same(arrived.get(timeout=120).ImageComments, "Corrected")
        store(image(1, 50, SOPClassUID=NOTE, ConceptNameCodeSequence=[item(CodeValue="113038")],
                    ContentSequence=[item(ReferencedSOPSequence=[reference("2.25.1.3")])]))
        note = arrived.get(timeout=120)
        same(note.ConceptNameCodeSequence[0].CodeValue, "113038")
        same([one.ReferencedSOPSequence[0] for one in note.ContentSequence],
             [reference("2.25.1.3")])
    assert arrived.empty()


def priors():
    other = dict(ADA, PatientName="Other^Eve", PatientBirthDate="19500101")
    for study, patient in ((21, ADA), (22, ADA), (23, ADA), (24, other)):
        prior = image(study, StudyDate=f"20{study}0101", **patient)
        prior.save_as(f"{study}.dcm", enforce_file_format=True)
        subprocess.run(["dcmqridx", ".", f"{study}.dcm"], check=True)
    Path("pacs.cfg").write_text(
        f"MaxAssociations = 9\nHostTable BEGIN\nnode = (CAIRN, 127.0.0.1, {PORT})\nHostTable END\n"
        "AETable BEGIN\nVIEWER . R (9, 9mb) ANY\nAETable END\n")
    pacs = subprocess.Popen(["dcmqrscp", "-c", "pacs.cfg", str(RECEIVER_PORT)])
    try:
        with associated() as link:
            for _ in range(200):
                found = find(link, FIND, QueryRetrieveLevel="STUDY", PatientID="A1")
                if len(found) > 1:
                    break
                time.sleep(0.5)
        same({one.StudyInstanceUID for one in found}, {"2.25.22", "2.25.23"})
    finally:
        pacs.kill()


def referral():
    with associated("CT1") as link:
        (order,) = find(link, WORKLIST, PatientID="", StudyInstanceUID="", Allergies="")
        step = item(PerformedProcedureStepStatus="IN PROGRESS", PatientID=order.PatientID,
                    ScheduledStepAttributesSequence=[item(StudyInstanceUID=order.StudyInstanceUID)])
        wrong = image(8, PatientID=order.PatientID, PatientName="Referred",
                      StudyInstanceUID=order.StudyInstanceUID)
        link.send_n_create(step, STEP, "2.25.8")
        end = item(
            PerformedProcedureStepStatus="DISCONTINUED",
            PerformedProcedureStepDiscontinuationReasonCodeSequence=[item(CodeValue="110514")],
            PerformedSeriesSequence=[item(SeriesInstanceUID=wrong.SeriesInstanceUID)])
        same(link.send_n_set(end, STEP, "2.25.8")[0], item(Status=0))
        assert "withheld" in link.send_c_store(wrong).ErrorComment
        same(link.send_n_create(step, STEP, "2.25.9")[0], item(Status=0))
        link.send_n_set(item(PerformedProcedureStepStatus="COMPLETED"), STEP, "2.25.9")
        same(listed(link), [])


def offline():
    with listening(), associated("CT1") as link:
        store(image(1))
        same(arrived.get(timeout=120).SOPInstanceUID, "2.25.1.1")
        ask(link, reference("2.25.1.1"))
        same(arrived.get(timeout=120), (False, 2, [], [0x213]))


def large():
    pixels = b"".join(random.Random(frame).randbytes(1 << 20) for frame in range(300))
    one = image(1, Rows=1024, Columns=1024, BitsAllocated=8, NumberOfFrames=300, PixelData=pixels)
    one.save_as("large.dcm", enforce_file_format=True)
    subprocess.run(["storescu", *NODE, "large.dcm"], check=True)


def large_renamed():
    keys = ["-k", "0008,0052=STUDY", "-k", "StudyInstanceUID=2.25.1"]
    subprocess.run(["getscu", "-S", *NODE, *keys], check=True)
    got = dcmread(next(Path().glob("CT.2.25.1.1*")))
    same((got.PatientName, got.PixelData == dcmread("large.dcm").PixelData), ("Reed^Ada", True))


if __name__ == "__main__":
    for part in sys.argv[3:]:
        globals()[part]()
