import AsyncHTTPClient
import CairnServer
import FeatureKit
import Foundation
import Gateway
import HTTPKit
import HTTPTypes
import LocalEtcd
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import TestSupport
import Testing

/// Consent, labels, the access log, erasure, backup and failover hold for every feature's data.
@Suite(.features) struct PromiseTests {
    private static let canRun =
        LocalEtcd.isInstalled && LocalProcess.find("bcftools") != nil
        || ProcessInfo.processInfo.environment["CI"] != nil

    @Test func everyFeatureAndStoreTakesPart() {
        let features: [any Feature.Type] = StandardFeatures.all + GatewayServer.providers([])
        let listed = Participant.all.map { "\($0.feature)" }
        #expect(listed.sorted() == features.map { "\($0)" }.sorted())
        for participant in Participant.all {
            let declared = [participant.feature].stores.filter { $0.kind != .legacy }.map(\.path)
            #expect(participant.stores.sorted() == declared.sorted(), "\(participant.feature)")
        }
    }

    @Test func markersAreFoundAsTextAndInBase64() {
        let marker = Marker(number: 42, name: "", fate: .kept)
        #expect(Marker.numbers(in: Array("\(marker)".uppercased().utf8)) == [42])
        for before in ["", "a", "ab"] {
            for after in ["", "7", "78"] {
                let text = Data("\(before)\(marker)\(after)".utf8)
                #expect(Marker.numbers(in: Array(text)) == [42])
                #expect(Marker.numbers(in: Array(text.base64EncodedData())) == [42])
            }
        }
    }

    @Test(.enabled(if: canRun, "etcd or bcftools is not installed"))
    func everyStepHoldsAtEveryRoute() async throws {
        var configuration = HTTPClient.Configuration(redirectConfiguration: .disallow)
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = Reader.all.count
        try await Story.with { story in
            for participant in Participant.all {
                try await participant.give?(story)
            }
            // The notes and files that the features have written go only once they are ticked.
            try await story.share()
            var random = SeededGenerator(announcing: "everyStepHoldsAtEveryRoute")
            let signed = try await story.actAtRandom(&random)
            try await story.takeStock()
            try expectEveryKindOfPrivateRecord(story)
            #expect(story.paths.filter { Sweep.route(of: $0) == nil } == [])
            for step in Step.allCases {
                try await story.take(step)
                let sweep = Sweep(client: HTTPClient(configuration: configuration))
                do {
                    try await story.check(sweep)
                    if step == .objection { try await story.expectUnlinked(signed) }
                } catch {
                    Issue.record(error, "\(step)")
                }
                try await sweep.client.shutdown()
            }
            for words in story.promises.compactMap(\.remainsAs) + [
                "earlier versions of", "another node of this member sent",
            ] {
                #expect(story.remainders.contains(words), "\(story.remainders)")
            }
            #expect(story.unanswered.sorted() == [], "give them paths, or list them as idle")
        }
    }

    /// Conformances cannot be listed at run time, so the kinds come from the sources.
    private func expectEveryKindOfPrivateRecord(_ story: Story) throws {
        let root = URL(filePath: #filePath).appending(path: "../../../../../Sources").standardized
            .path
        var kinds: [String] = []
        for name in try FileManager.default.subpathsOfDirectory(atPath: root + "/Features")
        where name.hasSuffix(".swift") {
            let text = try String(contentsOfFile: "\(root)/Features/\(name)", encoding: .utf8)
            guard text.withCString({ strstr($0, "PatientRecordValue") != nil }) else { continue }
            kinds += text.matches(of: /static let kind = "(.+)"/).map { String($0.1) }
        }
        #expect(!kinds.isEmpty)
        for kind in kinds {
            let stored = try (story.network.members + story.abroad.members).flatMap {
                try $0.node.records.index.privateRecords(withKeys: [kind])
            }
            #expect(!stored.isEmpty, "no participant stores a \(kind)")
        }
    }
}
