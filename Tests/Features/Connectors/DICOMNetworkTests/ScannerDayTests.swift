@testable import DICOMNetwork
import FHIR
import Foundation
@testable import Imaging
import ImagingParser
import LedgerCore
@testable import NodeTestSupport
import TestSupport
import Testing

/// The parts of Tests/Interop/scanner.py, with what the hospital does between them.
@Suite(.features, DICOMStage.pynetdicom) struct ScannerDayTests {
    private let ada = "PID|1||A1^^^HIS^MR||Reed^Ada||19900102|F\n"
    private let alpha = "PID|1||T9^^^HIS^MR||Trauma^Alpha||19800203|F\n"

    private func order(_ number: Int, _ name: String, _ section: String, note: String = "")
        -> String
    {
        "ORC|NW|P\(number)\nOBR|1|P\(number)||X\(number)^\(name)^L|||||||||\(note)|||410^Varga^Ilse"
            + "||A\(number)|R\(number)|S\(number)||||\(section)\n"
    }

    @Test func fromTheWorklistToCommitment() async throws {
        try await DICOMStage.with { stage in
            let visit = "PV1|1|I|W4^12^B|||||411^Ode^Tom|||||||B6||||V7^^^HIS\n"
            let note = String(repeating: "Long story. ", count: 6) + "Pacemaker"
            try await stage.send(
                "ORM^O01", 1,
                ada + visit + "AL1|1|DA|^Iodinated contrast|SV\n"
                    + order(1, "Head", "CT", note: note)
                    + "OBX|1|NM|29463-7^Body weight^LN||71000|g|||||F")
            let others = [
                ("Chest", "CT"), ("Abdomen", "CT"), ("Chest radiograph", "RAD"), ("Knee", "RX"),
                ("Mystery", "RAD"), ("MRI spine", ""),
            ]
            try await stage.send(
                "ORM^O01", 2, alpha + zip(2..., others).map { order($0, $1.0, $1.1) }.joined())
            try await stage.interop("scanner", "worklist", "steps", "commit", "match")
            let steps = try await stage.radiographer.find("Procedure").map {
                "\($0.at("status") ?? "") \($0.items("basedOn").count)"
            }
            #expect(steps.sorted() == ["completed 0", "completed 2", "entered-in-error 1"])
            #expect(try await stage.radiographer.find("Patient").count == 3)
            let home = try await stage.radiographer.page("/")
            for reason in ["names no modality", "no imaging category"] {
                #expect(home.ranges(of: reason).count == 1)
            }
            try await stage.radiographer.wait("/readyz", for: "on no scanner's worklist")

            try await stage.send("ADT^A08", 3, alpha.replacing("Trauma^Alpha", with: "Okafor^Cy"))
            let moved = visit.replacing("W4^12^B", with: "ICU^1").replacing("B6", with: "A0")
            try await stage.send("ADT^A02", 4, ada + moved)
            let changed = order(1, "Head", "MR").replacing("^L||||||||", with: "^L||||||||^MRSA")
            try await stage.send(
                "ORM^O01", 5, ada + moved + changed.replacing("|NW|", with: "|XO|"))
            let keys = "(0040,0100)[0].Modality=MR 0038,0300 0010,21c0 MedicalAlerts=*MRSA*"
            let items = try await stage.results("findscu -X -W", keys)
            #expect(items.map { [$0[.location], $0[.pregnancy]] } == [["ICU 1", nil]])
            for (tool, key) in [
                ("findscu -X -S", "PatientName=Okafor^Cy"),
                ("findscu -X -S", "PatientName=*kaf* PatientBirthDate=19800203"),
                ("findscu -X -S", "PatientID=T9 PatientName"),
                ("getscu -S", "StudyInstanceUID=2.25.1"),
            ] {
                let found = try await stage.results(tool, "0008,0052=STUDY " + key)
                #expect(found.map { $0[.patientName] } == ["Okafor^Cy"], "\(key)")
            }
        }
    }

    @Test(.enabled(if: Soak.isOn, "only make soak runs it"))
    func forwardingSurvivesOutagesAndPriorsAreFetched() async throws {
        try await DICOMStage.with(listens: false) {
            $0.peers["VIEWER"]?.forwarding = (["CT"], nil)
            $0.peers["VIEWER"]?.priorsMax = 2
        } _: { stage in
            try await stage.listening { stage in
                try await stage.store(SampleCT("2.25.7", patient: "B2", "Hidden^Bo"))
                let hidden = try await stage.radiographer.find("Patient?identifier=B2")
                try await stage.interop("scanner", "acquire")
                try await stage.member.erase(patient: try #require(hidden.first?.at("id")))
            }
            try await stage.network.restart(stage.member)
            try await stage.listening { stage in
                try await stage.store(SampleCT("2.25.8", patient: "C3", "Objects^Cy"))
                let objector = try await stage.radiographer.find("Patient?identifier=C3")
                try stage.object(patient: try #require(objector.first?.at("id")))
                try await stage.interop("scanner", "forwarded")
                try await stage.radiographer.wait("/readyz", for: "the access rules withhold")
                try await stage.send("ORM^O01", 1, ada + order(1, "Head", "CT"))
                try await stage.interop("scanner", "priors")
                #expect(try await stage.radiographer.find("Patient?identifier=A1").count == 1)
            }
        }
    }

    @Test func aReferralIsPerformedAndAnOfflineSiteCommitsNothing() async throws {
        try await DICOMStage.with(others: ["Clinic"], listens: false) { stage in
            var site = stage
            site.place = 1
            let user = try await site.member.enrol(.radiographer).id
            for title in ["CT1", "VIEWER"] { site.configured?.peers[title]?.user = user }
            site.configured?.peers["VIEWER"]?.forwarding = (nil, ["CT1"])
            try await stage.member.put("Patient", "bo", #","name":[{"family":"Referred"}]"#)
            _ = try await stage.member.enrol(.practitioner).save(
                "/new-order/bo",
                ["test": "24627-2", "priority": "stat", "performer": "\(site.member.id)"])
            try await site.listening { site in
                try await site.network.eventually("the order is listed") {
                    try await !site.results("findscu -X -W", "PatientName").isEmpty
                }
                try await site.interop("scanner", "referral")
            }
            try await stage.network.takeOffline(site.member)
            try await site.listening { try await $0.interop("scanner", "offline") }
        }
    }

    @Test(.enabled(if: Soak.isOn, "only make soak runs it"))
    func aLargeInstanceIsStoredAndRenamed() async throws {
        try await DICOMStage.with { stage in
            try await stage.interop("scanner", "large")
            try await stage.send("ADT^A08", 1, alpha.replacing("Trauma^Alpha", with: "Reed^Ada"))
            try await stage.interop("scanner", "large_renamed")
        }
    }
}
