import AccessPolicy
import ClientKit
import Cohorts
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
@testable import Genomes
import HTTPKit
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Studies
import StudiesContract
import SwiftProtobuf
import Synchronization
import Testing

/// A patient whose variants follow from a number.
private struct Carrier {
    let number: Int

    var id: String { "p\(number)" }
    var consents: Bool { number != 4 }
    var isOld: Bool { number == 6 }
    var hasSNP: Bool { number % 2 == 0 }
    var hasDeletion: Bool { number % 3 != 1 }
    var hasDuplication: Bool { number > 8 }

    /// Others have the SNP in a call that failed a filter, or no call.
    var file: [UInt8] {
        let name = number % 4 == 0 ? "chr7" : "7"
        let deletion = number < 6 ? "200 . CTT C" : "199 . ACTTG ACG,TCTTG"
        return vcf(
            [
                "\(name) 100 . A G . \(number == 1 ? "q10" : ".") . GT "
                    + (hasSNP || number == 1 ? "0/1" : "./."),
                "\(name) \(deletion) . PASS . GT " + (hasDeletion ? "1/1" : "0/0"),
                "\(name) 1000 . A <DUP> . . END=5000 GT " + (hasDuplication ? "0/1" : "0/0"),
            ], meta: [isOld ? "##reference=hg19" : "##reference=GRCh38"])
    }
}

extension TestPerson {
    fileprivate func upload(_ file: [UInt8], to patient: String) async throws -> TestReply {
        try await send(
            "POST", "/api/v1/patients/\(patient)/genomes", body: file,
            type: "application/octet-stream")
    }

    fileprivate func positions(_ patient: String, _ query: String = "") async throws -> [Int] {
        let reply = try await get("/api/v1/patients/\(patient)/variants?" + query)
        try #require(reply.status == 200, "\(reply.text)")
        return try JSONDecoder().decode(VariantPage.self, from: Data(reply.bytes)).variants
            .map(\.position)
    }

    fileprivate func beacon(_ query: String) async throws -> JSONView {
        try await get("/api/v1/beacon/g_variants?" + query).json
    }
}

extension JSONView {
    fileprivate var carriers: Int? {
        self["responseSummary"]?["numTotalResults"]?.numberText.flatMap { Int($0) }
    }
    fileprivate var exists: Bool? { self["responseSummary"]?["exists"]?.bool }
    fileprivate var spent: String? { self["info"]?["privacy"]?["epsilonSpent"]?.numberText }
}

/// The steps share one network, since starting it costs more than they do.
@Suite(.features, .needsBcftools) struct GenomeNetworkTests {
    private let people = (0..<16).map(Carrier.init)
    private let snp = "assemblyId=GRCh38&referenceName=7&start=99&referenceBases=A&alternateBases=G"

    @Test func genomesAreStoredSearchedCountedAndErased() async throws {
        try await TestNetwork.with(["North", "South", "West"]) { network in
            try await record(network[0])
            try await consoleAndIntake(network[0])
            for person in people {
                let member = network[person.number % 3]
                try await member.put("Patient", person.id)
                try #require(
                    try await member.administrator.upload(person.file, to: person.id).status == 201)
                if person.consents { try await choose(.yes, person, at: member) }
            }
            // A second genome, and a copy at another member, count nobody twice.
            _ = try await network[0].administrator.upload(
                vcf(["7 100 . A G . . . GT 1/1"]), to: "p0")
            try await copy(at: network[1], in: network)
            let researcher = try await network[0].enrol(.researcher)
            try await study("Plain", classes: [], of: researcher, network)
            let refused = try await researcher.beacon(snp)["error"]
            #expect(refused?["errorCode"]?.numberText == "403")
            #expect(refused?["errorMessage"]?.string?.contains("gdis") == true)
            let geneticist = try await network[0].enrol(.researcher)
            try await study("Genes", classes: ["gdis"], of: geneticist, network)
            #expect(try await geneticist.get("/api/v1/patients/p0/variants").status == 403)
            try await noisyCounts(geneticist)
            try await noiseCoversAllMembers(network[0].node)
            for member in network.members { member.node.beacon.addsNoise.withLock { $0 = false } }
            try await exactCounts(geneticist)
            try await protocolDetails(geneticist)
            try await logsWithdrawalAndSilence(geneticist, network)
        }
    }

    private func record(_ member: TestMember) async throws {
        let doctor = member.administrator
        let patient = try await member.enrolPatient("exome")
        let records = (1...4_100).map {
            "\($0 <= 3_000 ? "chr1" : "chr2") \($0 * 10) . A G . . . GT 0/1"
        }
        let file = vcf(records, version: "4.2")
        #expect(try await doctor.upload(file.dropLast(8), to: "exome").status == 422)
        let added = try await doctor.upload(file, to: "exome")
        try #require(added.status == 201, "\(added.text)")
        #expect(
            try await doctor.positions("exome", "region=chr1:19,990-20010") == [
                19_990, 20_000, 20_010,
            ])
        #expect(try await patient.positions("exome", "region=2:41000") == [41_000])
        #expect(try await doctor.positions("exome", "region=2:10-30000").isEmpty)
        #expect(try await doctor.positions("exome", "offset=1999&count=2") == [20_000, 20_010])
        #expect(try await doctor.get("/api/v1/patients/exome/variants?region=1:9-2").status == 400)
        let stranger = try await member.enrolPatient("stranger")
        #expect(try await stranger.get("/api/v1/patients/exome/variants").status == 404)
        #expect(try await doctor.find("DocumentReference?patient=exome&_security=GDIS").count == 1)
        // The Patient, the DocumentReference, the file and three blocks.
        let rows = try await member.node.records.erasure.scope(.subject("exome"))
        #expect(rows.count == 6)
        try await member.erase(patient: "exome")
        for row in rows {
            #expect([404, 410].contains(try await doctor.get("/fhir/" + row.reference).status))
        }
    }

    private func consoleAndIntake(_ member: TestMember) async throws {
        let doctor = member.administrator
        let file = vcf([
            "X 5 \(TestPerson.markup.filter { $0 != " " && $0 != ";" }) C T . . . GT 0/1"
        ])
        let next = try await doctor.save("/new-genome/stranger", ["file": Base64.encodeURL(file)])
        #expect(try await doctor.get(next + "?region=chrX").shows("X:5", "heterozygous"))
        #expect(try await doctor.page("/patients/stranger").contains("1 variant, GRCh38"))
        let again = try await doctor.upload(file, to: "stranger")
        #expect(again.status == 200 && again.shows(#""created":false"#))
        func load(_ file: [UInt8], _ query: String) async throws -> TestReply {
            try await doctor.send(
                "POST", "/api/v1/imports" + query, body: file, type: "application/octet-stream")
        }
        let other = try Gzip.compress(vcf(["3 77 . C T . . . GT 0/1"]))
        let unnamed = try await load(other, "")
        #expect(unnamed.status == 422 && unnamed.shows("--patient"))
        #expect(try await load(file, "?patient=stranger").shows(#""queued":0"#))
        #expect(try await doctor.positions("stranger") == [5])
        #expect(try await doctor.find("Task").isEmpty)
        let imported = try await load(other, "?patient=stranger")
        #expect(try await doctor.positions("stranger", "region=3") == [77], "\(imported.text)")
        // Whoever may read the Provenance may read the file.
        let records =
            try member.node.records.index.found(type: "Patient", fhirID: "stranger")?.data.subject
            .map(member.node.records.index.found(ofSubject:)) ?? []
        #expect(
            records.filter { $0.data.sensitivity.contains(.gdis) }.map(\.row.type).sorted() == [
                "DocumentReference", "DocumentReference", "Provenance", "Provenance",
            ])
    }

    private func copy(at member: TestMember, in network: TestNetwork) async throws {
        let doctor = member.administrator
        let patient = try await network[0].enrolPatient("p0")
        var consent = ConsentDraft()
        consent.grantee = member.id
        consent.provision.sensitivity = ["gdis"]
        let prepared = try await network[0].node.access.consents.prepare(
            consent, of: "p0", by: patient.id)
        try await patient.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
        let id = try await network.value("the copy arrives") {
            let copies = try await doctor.find("DocumentReference").filter {
                $0.at("meta.source") != nil
            }
            return copies.count == 2
                ? copies[0].at("subject.reference")?.trimmingPrefix("Patient/") : nil
        }
        try await network.eventually("its files arrive") {
            try await doctor.get("/api/v1/patients/\(id)/variants").status == 200
        }
        #expect(try await doctor.positions(String(id)).sorted() == [100, 100, 200])
    }

    private func choose(_ answer: ResearchAnswer, _ person: Carrier, at member: TestMember)
        async throws
    {
        let found = try member.node.records.index.found(type: "Patient", fhirID: person.id)
        try await member.node.studies.record(
            answer, subjects: [try #require(found?.data.subject)], study: nil,
            by: member.administrator.id)
    }

    private func study(
        _ title: String, classes: [String], of researcher: TestPerson, _ network: TestNetwork
    ) async throws {
        try await network.setYearlyResearchBudget()
        var terms = WireStudyTerms()
        terms.title = title
        terms.purpose = "To count"
        terms.classes = classes
        terms.untilMs = network.nowMs + 86_400_000
        terms.budget = 20_000
        terms.members = network.members.map(\.id).sorted().map { $0.bytes.field }
        let proposal = try await researcher.stamp(
            "studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await network.agree()
        for member in network.members {
            try await member.administrator.stamp(
                "studies", StudyContractCommand.decide(id, approves: true).bytes)
        }
        try await network.agree()
    }

    /// Nobody carries these. At this epsilon, all 20 counts are 0 once in a million runs.
    private func noisyCounts(_ researcher: TestPerson) async throws {
        for start in 0..<20 {
            let query = "referenceName=9&start=\(start)&alternateBases=T&epsilon=0.001"
            let answer = try await researcher.beacon(query)
            let count = try #require(answer.carriers)
            #expect(answer.exists == (answer.at("info.interval.low") != "0"))
            #expect(answer.spent == "0.001")
            guard count > 0 else { continue }
            let again = try await researcher.beacon(
                query.replacing("=9&start", with: "=chr9&start"))
            #expect(again.carriers == count && again.spent == "0")
            let boolean = try await researcher.beacon(query + "&requestedGranularity=boolean")
            #expect(boolean.exists == answer.exists)
            return
        }
        Issue.record("absent variants were always counted as absent")
    }

    private func noiseCoversAllMembers(_ node: CairnNode) async throws {
        let study = try node.studies.study(named: "Genes")
        let query = try VariantQuery(["referenceName": "9", "start": "1", "alternateBases": "T"])
        let part = try await node.beacon.summand(
            SumQuestion(
                name: "beacon", asking: query, milliEpsilon: 1_000,
                length: 1),
            of: study, try node.studies.participants(of: study),
            NoiseShare(members: 1_000_000_000, coversAll: true))
        #expect(abs(part.values[0]) > 100)
    }

    private func expected(_ test: (Carrier) -> Bool) -> Int {
        people.count { $0.consents && !$0.isOld && test($0) }
    }

    private func exactCounts(_ researcher: TestPerson) async throws {
        let cases: [(String, (Carrier) -> Bool)] = [
            ("start=99&referenceBases=A&alternateBases=G", \.hasSNP),
            ("start=100&referenceBases=A&alternateBases=G", { _ in false }),
            ("start=199&referenceBases=CTT&alternateBases=C", \.hasDeletion),
            ("start=99&end=201", { $0.hasSNP || $0.hasDeletion }),
            ("start=100&end=200", { _ in false }),
            ("start=0&end=2000&variantType=DUP", \.hasDuplication),
        ]
        for (query, test) in cases {
            let answer = try await researcher.beacon("assemblyId=GRCh38&referenceName=7&" + query)
            #expect(answer.carriers == expected(test), "\(query)")
            // So few carriers are within the noise of this epsilon.
            #expect(answer.exists == false && answer.spent == "0.5")
        }
        #expect(try await researcher.beacon(snp.replacing("GRCh38", with: "hg19")).carriers == 1)
        let respelt = try await researcher.post(
            GenomesFeature.variantsPath,
            json: #"{"meta":{"apiVersion":"2.0"},"query":{"filters":[],"requestParameters":{"#
                + #""referenceName":"refseq:NC_000007.14","start":[200],"referenceBases":"tt","#
                + #""alternateBases":""},"pagination":{"skip":0},"requestedGranularity":"record"}}"#
        ).json
        #expect(respelt.carriers == expected(\.hasDeletion) && respelt.spent == "0")
        let page = try await researcher.post(
            "/carriers",
            form: [
                "study": respelt.at("info.study") ?? "", "variant": "chr7:100A>G",
                "assemblyId": "GRCh38",
            ])
        #expect(page.shows("About \(expected(\.hasSNP)) carriers", "within the noise", "0.0 spent"))
    }

    private func protocolDetails(_ researcher: TestPerson) async throws {
        let boolean = try await researcher.beacon(
            "referenceName=7&start=99&end=201&epsilon=1&requestedGranularity=boolean")
        #expect(
            boolean.exists == true && boolean.carriers == nil && boolean["info"]?["total"] == nil)
        for bad in [
            "referenceName=7&start=5", snp + "&geneId=CFTR", snp + "&end=1,2", snp + "&epsilon=2",
            snp + "&variantType=EFO:0030069",
        ] {
            #expect(try await researcher.beacon(bad)["error"]?["errorCode"]?.numberText == "400")
        }
        let map = try await researcher.get("/api/v1/beacon/map").json
        #expect(
            map.at("response.endpointSets.genomicVariant.rootUrl")?.hasSuffix("/beacon/g_variants")
                == true)
        #expect(
            try await researcher.get("/api/v1/beacon/service-info").json.at("type.artifact")
                == "beacon")
    }

    private func logsWithdrawalAndSilence(_ researcher: TestPerson, _ network: TestNetwork)
        async throws
    {
        let officer = try await network[1].enrol(.privacyOfficer)
        for person in [people[1], people[4]] {
            let events = try await officer.find("AuditEvent?patient=\(person.id)")
            #expect(
                events.contains { $0.at("purposeOfEvent.coding.code") == "HRESCH" }
                    == person.consents)
        }
        try await choose(.no, people[10], at: network[1])
        try await network.stop(network[2])
        let answer = try await researcher.beacon(snp)
        #expect(answer.carriers == expected { $0.hasSNP && $0.number % 3 != 2 } - 1)
        #expect(answer["info"]?.items("missing").map(\.string) == ["West"])
    }
}
