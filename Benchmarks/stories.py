"""Each role's work other than reading pages. Every story can be played again with the next `turn`."""
import json
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone

from hospital import LONG, OUTPATIENTS, POTASSIUM, RECORD_NUMBER, USUAL, Visit, instant, patient
from meter import WAIT_SECONDS_MAX, Meter, Page, Refused, User

# Each turn needs a name and a bed of its own.
NEW_NAMES = ["Quist", "Wexler", "Zumwalt", "Obradovic", "Pellerin", "Thorsby"]
STORY_TURNS = len(NEW_NAMES)


@dataclass
class Stage:
    meter: Meter
    users: dict[str, User]
    mllp_port: int
    # The administrator of a second member.
    clinic: User

    def admit(self, key: str) -> Visit:
        """Stores a new patient with nine records."""
        visit = Visit(key, key, datetime.now(timezone.utc))
        self.users["doctor"].store([patient(key, 1, "Visitor"), *visit.finished(), visit.diagnosis(1)])
        return visit


def typed_time(days: int = 0) -> str:
    return instant(datetime.now(timezone.utc) + timedelta(days=days))


def consultation(stage: Stage, turn: int) -> None:
    """Deletes its prescription and diagnosis again, so that the next turn has no more to check."""
    doctor = stage.users["doctor"]
    for chart, key in ("", f"today-{turn % OUTPATIENTS}"), (" (long chart)", LONG):
        forms = Page(doctor.get(f"/patients/{key}?write=note")).forms
        action = next(action for action in forms if "/consultation" in action)
        values = forms[action] | {
            "note": f"Feels better, day {turn}.", "diagnosis0.problem": f"Cough, episode {turn}",
            "medicine0.medication": "Cetirizine 10 mg tablet",
            "medicine0.dosage": "10 mg po once daily for 7 days"}
        with stage.meter.measure(f"doctor: save a draft{chart}"):
            doctor.post(action.replace("/consultation", "/draft"), values)
        with stage.meter.measure(f"doctor: review a consultation{chart}", writes=False):
            review = doctor.post(action, values, saves=False)
        with stage.meter.measure(f"doctor: sign a consultation that had a draft{chart}"):
            doctor.post(action, values | Page(review).forms[action])
        for kind in "MedicationRequest", "Condition":
            newest = json.loads(doctor.get(f"/fhir/{kind}?patient={key}&_sort=-_lastUpdated&_count=1"))
            doctor.request("DELETE", f"/fhir/{kind}/{newest['entry'][0]['resource']['id']}")


def results(stage: Stage, turn: int) -> None:
    doctor, order = stage.users["doctor"], f"/orders/today-{turn}-seen-order"
    with stage.meter.measure("doctor: acknowledge a result"):
        doctor.post(f"{order}/acknowledge", Page(doctor.get(order)).forms[f"{order}/acknowledge"])
    now = datetime.now(timezone.utc)
    critical = Visit(USUAL, USUAL, now).observation(f"critical-{turn}", (*POTASSIUM[:3], 7.1))
    with stage.meter.measure("doctor: store a critical result, and open the inbox"):
        doctor.store([critical])
        doctor.get("/inbox")


def recall(stage: Stage, turn: int) -> None:
    with stage.meter.measure("doctor: make a recall list"):
        stage.users["doctor"].submit(
            "/care/recalls", {"name": f"Diabetes {turn}", "with": "diabetes", "without": "HbA1c"})


def ward(stage: Stage, turn: int) -> None:
    nurse, chart = stage.users["nurse"], f"/care/patients/ward-{turn}"
    with stage.meter.measure("nurse: record a dose"):
        nurse.submit(f"{chart}/round", {f"order-ward-{turn}-medicine-1.outcome": "given", "time": typed_time()})
    for name, path in ("", chart), (" (long chart)", f"/care/patients/{LONG}"):
        with stage.meter.measure(f"nurse: record vital signs{name}"):
            nurse.submit(f"{path}/vitals", {"pulse": "74", "temperature": "36.9", "time": typed_time()})


def front_desk(stage: Stage, turn: int) -> None:
    clerk, key = stage.users["clerk"], f"walk-in-{turn}"
    with stage.meter.measure("clerk: register a patient"):
        clerk.submit("/care/register", {"given": "Noor", "family": NEW_NAMES[turn],
                                        "born": f"{1931 + turn}-0{turn % 9 + 1}-17", "gender": "female"})
    stage.admit(key)
    doctor = json.loads(stage.users["doctor"].get("/api/v1/people/me"))["id"]
    with stage.meter.measure("clerk: open a visit"):
        clerk.submit(f"/care/patients/{key}/visit", {"clinician": doctor, "time": typed_time()})
    with stage.meter.measure("clerk: book an appointment"):
        clerk.submit(f"/care/patients/{key}/appointment",
                     {"reason": "Review", "clinician": doctor, "time": typed_time(days=2 + turn)})


def cash_desk(stage: Stage, turn: int) -> None:
    cashier, key = stage.users["clerk"], f"today-{turn}"
    with stage.meter.measure("cashier: issue an invoice"):
        cashier.submit(f"/care/patients/{key}/invoice?visit={key}-seen",
                       {"price-0": "40", "others": "10", "currency": "EUR"})
    found = json.loads(cashier.get(f"/fhir/Invoice?patient={key}"))
    with stage.meter.measure("cashier: take a payment"):
        cashier.submit(f"/care/invoices/{found['entry'][0]['resource']['id']}", {"method": "Cash"})


def pharmacy(stage: Stage, turn: int) -> None:
    for chart, order in ("", f"ward-{turn}-medicine-1"), (" (long chart)", f"{LONG}-first-medicine-1"):
        with stage.meter.measure(f"doctor: cairn prescription token{chart}"):
            token = stage.users["doctor"].command("prescription", "token", f"MedicationRequest/{order}").split()[0]
        with stage.meter.measure(f"pharmacist: scan a prescription{chart}"):
            stage.users["pharmacist"].submit("/pharmacy", {"token": token}, saves=False)
        with stage.meter.measure(f"pharmacist: cairn prescription dispense{chart}"):
            stage.users["pharmacist"].command("prescription", "dispense", token, "--quantity", 1)


def message(stage: Stage, turn: int) -> None:
    with stage.meter.measure("patient: send a message"):
        stage.users["patient"].submit(f"/patients/{LONG}/messages", {"text": f"May I swim on day {turn}?"})


def fhir(stage: Stage, turn: int) -> None:
    doctor, now = stage.users["doctor"], datetime.now(timezone.utc)
    for chart, visit in ("", Visit(USUAL, USUAL, now)), (" (long chart)", Visit(LONG, f"{LONG}-first", now)):
        value = visit.observation("", POTASSIUM)
        with stage.meter.measure(f"doctor: POST /fhir/Observation{chart}"):
            value = doctor.send("POST", "/fhir/Observation", value)
        with stage.meter.measure(f"doctor: PUT /fhir/Observation/{{id}}{chart}"):
            doctor.send("PUT", f"/fhir/Observation/{value['id']}", value | {"status": "amended"})
        with stage.meter.measure(f"doctor: DELETE /fhir/Observation/{{id}}{chart}"):
            doctor.request("DELETE", f"/fhir/Observation/{value['id']}")
    with stage.meter.measure("doctor: POST /fhir, a transaction of nine"):
        stage.admit(f"bundle-{turn}")
    wanted = {"name": "resource", "resource": patient(f"bundle-{turn}", 1, "Visitor")}
    with stage.meter.measure("clerk: POST /fhir/Patient/$match"):
        stage.users["clerk"].send("POST", "/fhir/Patient/$match", {"resourceType": "Parameters", "parameter": [wanted]})


def hl7(stage: Stage, turn: int) -> None:
    now = f"{datetime.now(timezone.utc):%Y%m%d%H%M%S}+0000"
    for chart, key in ("", f"hl7-{turn}"), (" (long chart)", LONG):
        name = "Longstay^Abaraa||19400101|F" if key == LONG else f"Sender{turn}^Ida||1950010{turn % 9 + 1}|F"
        visit = [f"PID|1||{key}^^^&{RECORD_NUMBER}&URI^MR||{name}", "PV1|1|O" + "|" * 17 + f"{key}-{turn}"]
        request = f"OBR|1|P{key}{turn}|F{key}{turn}|2823-3^Potassium^LN|||{now}"
        messages = {"ADT^A01": visit, "ORM^O01": [*visit, f"ORC|NW|P{key}{turn}", request],
                    "ORU^R01": [*visit, request + "|" * 18 + "F", "OBX|1|NM|2823-3^Potassium^LN||4.1|mmol/L|||||F"],
                    "ADT^A03": visit}
        for kind, segments in messages.items():
            header = f"MSH|^~\\&|HIS|H|CAIRN|H|{now}||{kind}|{key}{turn}{kind[4:]}|P|2.5"
            with stage.meter.measure(f"interface: HL7 {kind}{chart}"):
                send_hl7(stage.mllp_port, [header, *segments])


def send_hl7(port: int, segments: list[str]) -> None:
    with socket.create_connection(("127.0.0.1", port), WAIT_SECONDS_MAX) as connection:
        connection.sendall(b"\x0b" + "\r".join(segments).encode() + b"\r\x1c\r")
        answer = b""
        while not answer.endswith(b"\x1c\r") and (part := connection.recv(4096)):
            answer += part
    if b"MSA|AA" not in answer:
        raise Refused(repr(answer))


def erasure(stage: Stage, turn: int) -> None:
    visit = stage.admit(f"erased-{turn}")
    with stage.meter.measure("officer: cairn erase, a patient with nine records"):
        stage.users["officer"].command("erase", "--subject", visit.patient, "--ground", "unlawful",
                                       "--out", stage.meter.node.data.parent / f"{turn}.cert")


def sharing(stage: Stage, turn: int) -> None:
    """The hospital shares two records with the clinic, and then the clinic with the hospital."""
    doctor, clinic = stage.users["doctor"], stage.clinic
    for role, giver, taker, name in ("custodian", doctor, clinic, "Clinic"), ("grantee", clinic, doctor, "Hospital"):
        visit = Visit(f"{role}-{turn}", f"{role}-{turn}", datetime.now(timezone.utc))
        problem = visit.diagnosis(1)
        del problem["encounter"]
        giver.store([patient(visit.patient, 1, "Shared"), problem])
        search = f"/fhir/Patient?identifier={visit.patient}"
        with stage.meter.measure(f"doctor: cairn share, two records, at the {role}"):
            share = json.loads(giver.command("share", visit.patient, "--with", name, "--json"))["share"]
            wait_until(lambda: b'"match"' in taker.get(search))
        with stage.meter.measure(f"doctor: cairn share end, at the {role}"):
            giver.command("share", "end", share)
            wait_until(lambda: b'"match"' not in taker.get(search))
            taker.meter.wait_for_rest()


def wait_until(has_happened: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not has_happened():
        if time.monotonic() > deadline:
            raise Refused("the other member did not follow")
        time.sleep(0.1)


STORIES: list[Callable[[Stage, int], None]] = [
    consultation, results, recall, ward, front_desk, cash_desk, pharmacy, message, fhir, hl7, erasure, sharing]
SHORT_STORIES = [consultation]
