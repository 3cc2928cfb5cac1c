import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import SearchIndex
@testable import Signals
import TestSupport
import Testing

extension TestPerson {
    fileprivate func load(_ bytes: [UInt8], patient: String? = nil) async throws -> TestReply {
        try await send(
            "POST", "/api/v1/imports" + (patient.map { "?patient=\($0)" } ?? ""), body: bytes,
            type: "application/octet-stream")
    }

    /// Imports a file, and gives the reference to its DocumentReference.
    fileprivate func store(_ bytes: [UInt8], patient: String? = nil) async throws -> String {
        let reply = try await load(bytes, patient: patient)
        let provenance = try #require(try reply.json.at("items.provenance"), "\(reply.text)")
        let targets = try await get("/fhir/\(provenance)").json.items("target")
        return try #require(targets.compactMap { $0.at("reference") }.first { $0.hasPrefix("Doc") })
    }

    fileprivate func signal(_ path: String) async throws -> JSONView {
        let reply = try await get("/api/v1/signals/\(path)")
        try #require(reply.status == 200, "\(path): \(reply.text)")
        return try reply.json
    }
}

extension JSONView {
    fileprivate func numbers(_ name: String) -> [Double] {
        items(name).compactMap { $0.numberText.flatMap { Double($0) } }
    }
}

/// The steps share one node.
@Suite(.features) struct SignalsTests {
    private static let ecg = SampleEDF(
        channels: [
            .init(label: "Resp", rateHz: 1, samples: Array(0..<20)),
            SampleEDF.ecg(beats: SampleEDF.beats(perMinute: 75, seconds: 20), seconds: 20),
        ], patient: "A-1 F 14-FEB-1980 Ada_Okafor", notes: "+12\u{14}Cough\u{14}")

    @Test func recordingsAreImportedAndServed() async throws {
        try await TestNetwork.with(["North"]) { network in
            let member = network[0]
            let nurse = try await member.enrol(.nurse)
            try await member.put(
                "Patient", "ada",
                #","identifier":[{"system":"urn:mrn","value":"A-1"}],"birthDate":"1980-02-14","#
                    + #""name":[{"family":"Okafor","given":["Ada"]}]"#)
            let bo = try await member.enrolPatient("bo")
            let document = try await nurse.store(Self.ecg.bytes)
            try await keepsTheFileAndItsHeartRate(nurse, document)
            try await servesWindows(nurse, document)
            try await refusesWhatIsWrong(nurse, document)
            try await aFewBeatsAreNoRate(nurse)
            try await aLargeFileWaitsAndLands(nurse)
            try await servesOtherStoredFiles(nurse, bo)
            try await othersSeeNothing(nurse, bo, document)
            try await aRateIsAsSensitiveAsItsRecording(member)
            try await member.erase(patient: "ada")
            #expect(try await nurse.get("/api/v1/signals/\(document)/window").status >= 404)
        }
    }

    private func keepsTheFileAndItsHeartRate(_ nurse: TestPerson, _ document: String) async throws {
        let json = try await nurse.get("/fhir/\(document)").json
        #expect(json.at("subject.reference") == "Patient/ada")
        #expect(json.at("description") == "ECG recording, 20 s, 2 channels")
        let file = try await nurse.get("/fhir/\(json.at("content.attachment.url") ?? "")")
        #expect(file.bytes == Self.ecg.bytes)
        #expect(try await nurse.load(Self.ecg.bytes).json.at("duplicates") == "1")
        var stored: [String] = []
        for query in ["", "?start=5&duration=10", "?start=5&duration=10.0&channel=2"] {
            let reply = try await nurse.send(
                "POST", "/api/v1/signals/\(document)/heart-rate\(query)")
            stored.append(try #require(try reply.json.at("observation"), "\(reply.text)"))
        }
        let rates = try await nurse.find(
            "Observation?patient=ada&code=8867-4&derived-from=\(document)")
        #expect(rates.map { $0.at("valueQuantity.value") } == ["75", "75"])
        #expect(stored[0] != stored[1] && stored[1] == stored[2])
    }

    private func servesWindows(_ nurse: TestPerson, _ document: String) async throws {
        let about = try await nurse.signal(document)
        #expect(about.at("start_local") == "2024-03-03T14:02:00" && about.at("ecg_channel") == "2")
        let window = try await nurse.signal(
            "\(document)/window?start=12&points=8&channel=ecg%20ii&channel=1&annotations=true")
        let ecg = window.items("channels")[0]
        let breath = window.items("channels")[1]
        #expect(window.at("end") == "20" && window.at("annotations.text") == "Cough")
        #expect(breath.numbers("value") == (12..<20).map(Double.init))
        let second = Self.ecg.channels[1].samples[3_000..<3_250].map(Double.init)
        #expect(
            ecg.numbers("min").first == second.min() && ecg.numbers("max").first == second.max())
        let viewer = "/patients/ada/signals/\(document.split(separator: "/")[1])"
        #expect(try await nurse.get("/patients/ada").shows("Recordings", viewer))
        #expect(try await nurse.get(viewer).shows("Ada Okafor", "Save to record", document))
    }

    private func refusesWhatIsWrong(_ nurse: TestPerson, _ document: String) async throws {
        for (path, status, reason) in [
            ("window?start=20", 422, "ends at second 20"), ("window?start=nan", 400, "start must"),
            ("window?duration=0", 400, "duration must"), ("window?points=0", 400, "points must"),
            ("window?channel=3", 422, "1 Resp, 2 ECG II"), ("heart-rate?channel=1", 422, "1.0 Hz"),
        ] {
            let reply = try await nurse.get("/api/v1/signals/\(document)/\(path)")
            #expect(reply.status == status && reply.shows(reason), "\(path): \(reply.text)")
        }
        let short = try await nurse.send(
            "POST", "/api/v1/signals/\(document)/heart-rate?duration=1")
        #expect(short.status == 422 && short.shows("nothing was stored"))
        let cut = try await nurse.load(Array(Self.ecg.bytes.dropLast()))
        #expect(cut.status == 422 && cut.shows("truncated: it has 19 of its 20"))
        try await nurse.member.put("Patient", "seven", #","identifier":[{"value":"7"}]"#)
        for field in ["X X X X", "7 M X X", "A-1 M 01-JAN-1950 X", "0 X 01-JAN-2019 No_Name"] {
            var unclear = Self.ecg
            unclear.patient = field
            #expect(try await nurse.load(unclear.bytes).json.at("queued") == "1", "\(field)")
        }
    }

    private func aFewBeatsAreNoRate(_ nurse: TestPerson) async throws {
        var channel = SampleEDF.ecg(beats: [1, 1.5, 2, 2.5], seconds: 4)
        channel.samples += repeatElement(channel.samples[999], count: 250 * 16)
        let document = try await nurse.store(SampleEDF(channels: [channel]).bytes, patient: "ada")
        #expect(try await nurse.signal("\(document)/heart-rate").at("beats_per_minute") != nil)
        #expect(try await nurse.find("Observation?derived-from=\(document)").isEmpty)
    }

    /// 34 MB, which is above what a request holds in memory.
    private func aLargeFileWaitsAndLands(_ nurse: TestPerson) async throws {
        let channel = SampleEDF.Channel(
            label: "EEG", rateHz: 65_001, samples: Array(repeating: 7, count: 65_001))
        let first = SampleEDF(channels: [channel], declaredRecords: "260").bytes
        var bytes = first
        for second in 1..<260 {
            let stamp = Array("+\(second)\u{14}\u{14}".utf8)
            bytes += [UInt8(second % 256), 0] + first[770..<first.count - 80]
            bytes += stamp + repeatElement(0, count: 80 - stamp.count)
        }
        let records = nurse.member.node.records
        let files = try records.index.rows(.init(type: "Binary"), in: .whole).count
        let cut = try await nurse.load(Array(bytes.dropLast()))
        #expect(cut.status == 422 && cut.shows("truncated: it has 259 of its 260"))
        #expect(try records.index.rows(.init(type: "Binary"), in: .whole).count == files)

        let id = try #require(try await nurse.load(bytes).json.at("items.queue_id"))
        #expect(try await nurse.get("/api/v1/intake/\(id)/content").bytes == bytes)
        try await nurse.save("/intake/\(id)", ["other": "A-1"])
        let again = try await nurse.load(bytes).json
        #expect(again.at("duplicates") == "1" && again.at("items.patient") == "ada")
        let target = try await nurse.get("/fhir/\(again.at("items.provenance") ?? "")").json
            .items("target").last?.at("reference")
        let window = try await nurse.signal("\(target ?? "")/window?start=259&points=1")
        #expect(window.items("channels")[0].numbers("min") == [3])
    }

    /// As `cairn put` stores them, and as a Binary in JSON.
    private func servesOtherStoredFiles(_ nurse: TestPerson, _ bo: TestPerson) async throws {
        let bytes = SampleEDF(channels: [Self.ecg.channels[0]], isBDF: true).bytes
        let type = "application/octet-stream"
        _ = try await nurse.send("PUT", "/fhir/Binary/raw", body: bytes, type: type)
        try await nurse.member.put(
            "Binary", "inline", #","contentType":"\#(type)","data":"\#(Base64.encode(bytes))""#)
        for id in ["raw", "inline"] {
            try await nurse.member.put(
                "DocumentReference", id,
                #","status":"current","subject":{"reference":"Patient/bo"},"content":[{"attachment":"#
                    + #"{"contentType":"\#(type)","url":"Binary/\#(id)","title":"<b>.bdf"}}]"#)
            for type in ["Binary", "DocumentReference"] {
                let window = try await bo.signal("\(type)/\(id)/window?points=2")
                #expect(window.items("channels")[0].numbers("time") == [0, 5])
            }
        }
        #expect(try await bo.get("/patients/bo").shows("/signals/raw", "&lt;b&gt;.bdf"))
        #expect(try await !bo.page("/patients/bo/signals/raw").contains("Save to record"))
        _ = try await nurse.send("PUT", "/fhir/Binary/text", body: [0x41], type: type)
        #expect(try await nurse.get("/api/v1/signals/Binary/text").shows("does not begin as EDF"))
    }

    private func aRateIsAsSensitiveAsItsRecording(_ member: TestMember) async throws {
        let doctor = try await member.enrol(.practitioner)
        _ = try await doctor.send(
            "PUT", "/fhir/Binary/ecg", body: Self.ecg.bytes, type: Recording.mediaType)
        _ = try await doctor.put(
            "/fhir/DocumentReference/ecg",
            json: """
                {"resourceType":"DocumentReference","id":"ecg","meta":{"security":[{"code":"R",
                "system":"http://terminology.hl7.org/CodeSystem/v3-Confidentiality"}]},
                "status":"current","subject":{"reference":"Patient/bo"},
                "content":[{"attachment":{"url":"Binary/ecg"}}]}
                """)
        let reply = try await doctor.send(
            "POST", "/api/v1/signals/DocumentReference/ecg/heart-rate")
        let stored = try await doctor.get("/fhir/\(reply.json.at("observation") ?? "")")
        #expect(try stored.json.at("meta.security.code") == "R", "\(reply.text) \(stored.text)")
        let slower = SampleEDF.ecg(beats: SampleEDF.beats(perMinute: 60, seconds: 20), seconds: 20)
        _ = try await doctor.send(
            "PUT", "/fhir/Binary/ecg",
            body: SampleEDF(channels: [Self.ecg.channels[0], slower]).bytes,
            type: Recording.mediaType)
        let again = try await doctor.send(
            "POST", "/api/v1/signals/DocumentReference/ecg/heart-rate")
        let replaced = try await doctor.get("/fhir/\(again.json.at("observation") ?? "")")
        #expect(try replaced.json.at("valueQuantity.value") == "60", "\(again.text)")
    }

    private func othersSeeNothing(_ nurse: TestPerson, _ bo: TestPerson, _ document: String)
        async throws
    {
        let id = String(document.split(separator: "/")[1])
        let binary =
            try await nurse.get("/fhir/\(document)").json.at("content.attachment.url") ?? ""
        for path in ["", "/window", "/annotations", "/heart-rate"] {
            for (hidden, absent) in [(document, "DocumentReference/no"), (binary, "Binary/no")] {
                let one = try await bo.get("/api/v1/signals/\(hidden)\(path)")
                let other = try await bo.get("/api/v1/signals/\(absent)\(path)")
                #expect(one.status == 404 && one.text == other.text, "\(hidden)\(path)")
            }
        }
        #expect(try await bo.send("POST", "/api/v1/signals/\(document)/heart-rate").status == 403)
        #expect(try await bo.get("/patients/bo/signals/\(id)").status == 404)
        #expect(try await nurse.get("/patients/bo/signals/\(id)").status == 404)
        let reading = try await nurse.member.enrol(.nurse)
        _ = try await reading.signal("DocumentReference/raw/window")
        _ = try await bo.wait("/fhir/AuditEvent?patient=bo&_count=500", for: "\(reading.id)")
    }

    /// The values are those that edfio reads: of each channel the sample at second 100, the least
    /// and the greatest.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func realFilesAgreeWithAnotherReader() async throws {
        let files: [(name: String, seconds: Int, notes: Int, channels: [[Double]])] = [
            ("SC4001EC-Hypnogram.edf", 86_400, 154, []),
            (
                "short_psg.edf", 300, 0,
                [
                    [1.265934, -121.576557, 156.553846], [7.0337, -45.750183, 56.362637],
                    [-2.217582, -386.105739, 444.748474], [502, -900, 1_806],
                    [3.394, 3.216, 3.652],
                    [37.22043, 37.155914, 37.319355], [915, 136, 960],
                ]
            ),
            ("test_subsecond.bdf", 698, 4, [[-15.817639, -214.402121, 180.108415]]),
            ("test_uneven_samp.edf", 110, 0, [[0, -4.995117, 5], [1, 0, 1]]),
        ]
        try await TestNetwork.with(["North"]) { network in
            let nurse = try await network[0].enrol(.nurse)
            try await network[0].put("Patient", "ada", #","identifier":[{"value":"A-1"}]"#)
            var firstNotes: [String?] = []
            for (name, seconds, notes, channels) in files {
                let bytes = try sharedFile("edf/\(name)")
                // They name nobody, so staff choose the patient in the queue.
                let id = try #require(try await nurse.load(bytes).json.at("items.queue_id"))
                #expect(try await nurse.get("/intake").shows("/intake/\(id)", "no identifier"))
                try await nurse.save("/intake/\(id)", ["other": "A-1"])
                #expect(try await nurse.get("/intake").shows("Nothing waits"))
                let document = try await nurse.store(bytes)
                let whole = try await nurse.signal(
                    "\(document)/window?duration=99999&points=1&annotations=true")
                #expect(
                    whole.at("end") == "\(seconds)" && whole.items("annotations").count == notes)
                firstNotes += [whole.at("annotations.onset"), whole.at("annotations.text")]
                let part = try await nurse.signal("\(document)/window?start=100&duration=1")
                let read = zip(part.items("channels"), whole.items("channels")).flatMap {
                    $0.numbers("value").prefix(1) + $1.numbers("min") + $1.numbers("max")
                }
                #expect(read.count == 3 * channels.count)
                #expect(zip(read, channels.joined()).allSatisfy { abs($0 - $1) < 6e-4 }, "\(read)")
            }
            #expect(firstNotes.compactMap { $0 } == ["0", "Sleep stage W", "1.951172", "XLSpike"])
            #expect(try await nurse.find("DocumentReference?patient=ada").count == 4)
        }
    }
}
