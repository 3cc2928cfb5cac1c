"""A replacement ends the clinical entries of the document that it replaces."""
from ihe_client import RELATION, Client, association, bundle, entry, new_id

PATIENT = "cy^^^&2.999.1&ISO"
AMOXICILLIN, CODEINE = "723", "2670"


def summary(number: int, *allergens: str) -> bytes:
    """A C-CDA document that does not itself say what it replaces."""
    entries = "".join(f"""<entry><act classCode="ACT" moodCode="EVN">
        <templateId root="2.16.840.1.113883.10.20.22.4.30"/><statusCode code="active"/>
        <entryRelationship typeCode="SUBJ"><observation classCode="OBS" moodCode="EVN">
        <templateId root="2.16.840.1.113883.10.20.22.4.7"/>
        <participant typeCode="CSM"><participantRole><playingEntity>
        <code code="{code}" codeSystem="2.16.840.1.113883.6.88"/>
        </playingEntity></participantRole></participant>
        </observation></entryRelationship></act></entry>""" for code in allergens)
    return f"""<ClinicalDocument xmlns="urn:hl7-org:v3"><id root="2.999.2.{number}"/>
        <code code="34133-9" codeSystem="2.16.840.1.113883.6.1"/><effectiveTime value="20250310"/>
        <recordTarget><patientRole><id root="2.999.1" extension="cy"/><patient/></patientRole>
        </recordTarget><component><structuredBody><component><section>
        <code code="48765-2" codeSystem="2.16.840.1.113883.6.1"/>{entries}
        </section></component></structuredBody></component></ClinicalDocument>""".encode()


def check(clinician: Client) -> None:
    new = {"resourceType": "Patient", "identifier": [{"system": "urn:oid:2.999.1", "value": "cy"}]}
    patient = "Patient/" + clinician.json("/fhir/Patient", new, 201)["id"]

    def active() -> set[str]:
        found = clinician.find(f"AllergyIntolerance?patient={patient}&clinical-status=active")
        return {one["code"]["coding"][0]["code"] for one in found}

    def provide(number: int, content: bytes, *replaced: str) -> str:
        name = new_id()
        document = entry(name, f"2.999.2.{number}", PATIENT, "text/xml")
        links = [association(RELATION + "RPLC", name, old) for old in replaced]
        reply = clinician.provide(f"2.999.3.{number}", PATIENT, [(document, content)], *links)
        assert reply.status == "Success", reply.text
        return name

    first = provide(900, summary(900, AMOXICILLIN, CODEINE))
    assert active() == {AMOXICILLIN, CODEINE}
    provide(901, summary(901, CODEINE), first)
    assert active() == {CODEINE}
    [second] = clinician.find(f"DocumentReference?patient={patient}&status=current")
    relation = {"code": "replaces", "target": {"reference": "DocumentReference/" + second["id"]}}
    letter = bundle("902", b"Void", {"reference": patient}, relatesTo=[relation])
    clinician.json("/fhir/mhd", letter)
    assert not active()
    third = provide(903, summary(903, AMOXICILLIN))
    assert active() == {AMOXICILLIN}
    provide(904, summary(904)[:-30], third)
    assert not active()
