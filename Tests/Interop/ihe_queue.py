"""For ihe.py: the Provenance of submissions, and those that wait in the intake queue."""
import json
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ihe_client import Client, Reply, bundle, entry, new_id

CDA = b"""<ClinicalDocument xmlns="urn:hl7-org:v3"><title>Note</title>
<recordTarget><patientRole><id root="2.999.1" extension="x1"/><patient/></patientRole></recordTarget>
<component><structuredBody><component><section><entry><observation>
<templateId root="2.16.840.1.113883.10.20.22.4.4"/>
<value code="195967001" codeSystem="2.16.840.1.113883.6.96"/>
</observation></entry></section></component></structuredBody></component></ClinicalDocument>"""


def number(value: str) -> dict[str, str]:
    return {"system": "urn:oid:2.999.1", "value": value}


def register(staff: Client, value: str, **members: Any) -> str:
    patient = {"resourceType": "Patient", "identifier": [number(value)], **members}
    return staff.json("/fhir/Patient", patient, 201)["id"]


def queued(text: str) -> str:
    """The path of the queue item that a refusal names."""
    assert "XDSUnknownPatientId" in text, text
    [name] = re.findall(r"waits in the intake queue as (\w+)", text)
    return "/api/v1/intake/" + name


def replay(staff: Client, item: str, **choice: Any) -> Any:
    status, _, text = staff.send(item + "/replay", json.dumps(choice).encode(), "application/json")
    assert status == 200, text
    return json.loads(text)


def stored_once(staff: Client, patient: str) -> list[Any]:
    """The Provenances of the patient's only document, which also name its SubmissionSet."""
    [document], [members] = (staff.find(f"{kind}?patient={patient}")
                             for kind in ("DocumentReference", "List"))
    found = staff.find(f"Provenance?target=DocumentReference/{document['id']}")
    for one in found:
        assert {"reference": "List/" + members["id"]} in one["target"], one
    return found


def check_xds(staff: Client) -> None:
    def send(unique: str = "2.999.2.60", **slots: str) -> Reply:
        name = "x1^^^&2.999.1&ISO"
        return staff.provide("2.999.3.60", name, [(entry("D", unique, name, **slots), CDA)])

    # Nothing waits that could not be stored with any patient.
    send(size="1").expect("Failure", "XDSRepositoryMetadataError")
    item = queued(send().text.decode())
    assert queued(send().text.decode()) == item != queued(send("2.999.2.61").text.decode())
    assert staff.json(item)["status"] == "waiting" and not staff.retrieve("2.999.2.60").documents
    assert b"Ada Lovelace" in staff.page(item.removeprefix("/api/v1"))
    original = staff.send(item + "/content")[2]
    assert replay(staff, item)["status"] == "queued"
    patient = register(staff, "p1")
    assert replay(staff, item, patient=patient)["status"] == "stored"
    assert len(staff.find(f"Condition?patient={patient}&code=195967001")) == 1
    send().expect("Success")
    [provenance] = stored_once(staff, patient)
    assert staff.send("/fhir/" + provenance["entity"][0]["what"]["reference"])[2] == original
    assert CDA in original and staff.retrieve("2.999.2.60").documents == [CDA]


def check_mhd(staff: Client, application: Client) -> None:
    def refused(body: Any, sender: Client = staff) -> str:
        return json.dumps(sender.json("/fhir/mhd", body, 422))

    def submission(name: str) -> Any:
        return bundle(name, b"letter", {"identifier": number("m" + name)})

    # The patient is registered later, and a resend races with the replay.
    item, patient = queued(refused(submission("62"))), register(staff, "m62")
    with ThreadPoolExecutor() as pool:
        pool.submit(staff.send, item + "/replay", b"{}", "application/json")
        staff.json("/fhir/mhd", submission("62"))
    assert stored_once(staff, patient) and staff.json(item)["status"] == "stored"

    item, patient = queued(refused(submission("63"))), register(staff, "m63")
    staff.json("/fhir/mhd", submission("63"))
    assert stored_once(staff, patient) and staff.json(item)["status"] == "stored"

    item = queued(refused(submission("64")))
    assert stored_once(staff, replay(staff, item, new_patient=True)["patient"])
    assert [one["response"]["status"] for one in staff.json("/fhir/mhd", submission("64"))["entry"]
            ] == ["200 OK"] * 3

    # The Patient in the bundle contradicts the one with the same number.
    patient = register(staff, "m65", name=[{"family": "Ito"}], birthDate="1950-01-02")
    sent = {"fullUrl": new_id(), "request": {"method": "POST", "url": "Patient"}, "resource": {
        "resourceType": "Patient", "identifier": [number("m65")], "name": [{"family": "Berg"}],
        "birthDate": "1999-09-09"}}
    item = queued(refused(bundle("65", b"x", {"reference": sent["fullUrl"]}, sent)))
    replay(staff, item, patient=patient)
    assert stored_once(staff, patient) and not staff.find("Patient?family=Berg")

    patient = register(staff, "m66")
    staff.json("/fhir/mhd", submission("66"))
    [provenance] = stored_once(staff, patient)
    assert staff.send("/fhir/" + provenance["entity"][0]["what"]["reference"])[2] == b"letter"

    assert "intake" not in refused(submission("67"), application)
    patient = register(staff, "m67")
    assert "No Provenance" in json.dumps(application.json("/fhir/mhd", submission("67")))
    assert not stored_once(staff, patient)


def check_summary(staff: Client) -> None:
    """A patient summary comes as a Bundle in place of the Binary."""
    patient, inner = register(staff, "m68"), {"reference": new_id()}
    composition = {
        "resourceType": "Composition", "status": "final", "subject": inner, "date": "2024-03-01",
        "type": {"coding": [{"system": "http://loinc.org", "code": "60591-5"}]},
        "author": [{"display": "Dr. Lind"}], "title": "Summary"}
    resources = {
        new_id(): composition,
        inner["reference"]: {"resourceType": "Patient", "identifier": [number("m68")]},
        new_id(): {"resourceType": "Condition", "subject": inner, "code": {"text": "Asthma"}}}
    body = bundle("68", b"", {"identifier": number("m68")},
                  attachment={"contentType": "application/fhir+json"})
    body["entry"][2]["request"]["url"] = "Bundle"
    body["entry"][2]["resource"] = {
        "resourceType": "Bundle", "type": "document", "timestamp": "2024-03-01T10:00:00Z",
        "identifier": {"system": "urn:ietf:rfc:3986", "value": "urn:oid:2.999.2.68"},
        "entry": [{"fullUrl": url, "resource": one} for url, one in resources.items()]}
    for _ in range(2):
        staff.json("/fhir/mhd", body)
        [condition] = staff.find(f"Condition?patient={patient}")
        assert condition["code"]["text"] == "Asthma"


def check(staff: Client, application: Client) -> None:
    check_xds(staff)
    check_mhd(staff, application)
    check_summary(staff)
