import Foundation
import Testing

/// What somebody finds who takes the disk of a node that is off.
@Suite("A node's disk at rest", .serialized)
struct IndexAtRestTests {
    /// Which of these stand in the files of the query index.
    private static func found(_ known: [String], in data: String) throws -> [String] {
        let found = try places(of: known, in: data) { $0.hasPrefix("index/index.sqlite") }
        return known.filter { value in found.contains { $0.hasPrefix(value + " in ") } }
    }

    /// Where these stand in a node's files, as `VALUE in FILE`.
    private static func places(
        of known: [String], in data: String, _ isMeant: (String) -> Bool = { _ in true }
    ) throws -> [String] {
        let names = try FileManager.default.subpathsOfDirectory(atPath: data).filter(isMeant)
        #expect(names.contains("index/index.sqlite"))
        return names.flatMap { name in
            // Folders have none.
            let content = FileManager.default.contents(atPath: "\(data)/\(name)") ?? Data()
            return known.filter { content.range(of: Data($0.utf8)) != nil }
                .map { "\($0) in \(name)" }
        }
    }

    @Test func itTellsNothingOfAPatient() async throws {
        let folder = try TempFolder("thief")
        let data = folder.path + "/data"
        let patient = """
            {"resourceType":"Patient","id":"known-id","name":[{"family":"Knownname"}],
            "identifier":[{"system":"urn:known:system","value":"known-4711"}],
            "address":[{"city":"Knowncity"}]}
            """
        let known = [
            "known-id", "Knownname", "knownname", "urn:known:system", "known-4711", "Knowncity",
            "knowncity", "known words of a file",
        ]
        var server = try await RunningServer.start(data)
        let written = try await server.client()
            .send("PUT", "/fhir/Patient/known-id", Data(patient.utf8))
        #expect(written.status == 201, "\(written)")
        let file = try await server.client().send(
            "POST", "/fhir/Binary", Data("known words of a file".utf8), type: "text/plain")
        #expect(file.status == 201, "\(file)")
        for isKilled in [true, false] {
            let client = try await server.client()
            #expect(try await client.count("Patient?name=Knownname") == 1)
            #expect(try await client.count("Patient?identifier=urn:known:system%7Cknown-4711") == 1)
            if isKilled {
                try await server.kill()
            } else {
                #expect(try await server.stop().exit == 0)
            }
            #expect(try IndexAtRestTests.found(["Patient", "CREATE TABLE"], in: data) == [])
            // In no file: providers, chain, keys, logs and all.
            #expect(try IndexAtRestTests.places(of: known, in: data) == [])
            if isKilled { server = try await RunningServer.start(data) }
        }
    }

    /// Earlier versions wrote it in the clear: the first start leaves nothing of that.
    @Test func anEarlierVersionsIndexIsSealed() async throws {
        let folder = try await UpgradeTests.unpack("v0.3.0")
        let data = folder.path + "/data"
        let known = ["SQLite format 3", "CREATE TABLE", "Observation"]
        #expect(try IndexAtRestTests.found(known, in: data) == known)
        let server = try await RunningServer.start(data)
        #expect(try await server.client().count("Observation") > 200)
        #expect(try IndexAtRestTests.found(known, in: data) == [])
        #expect(try await server.stop().exit == 0)
        #expect(try IndexAtRestTests.found(known, in: data) == [])
    }
}
