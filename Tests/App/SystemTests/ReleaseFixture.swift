import Foundation
import Testing

/// A release's archive, unpacked into a folder that is removed with this value.
struct ReleaseFixture {
    private let folder: TempFolder

    init(_ release: String) async throws {
        folder = try TempFolder("release")
        let archive = CairnBinary.repository
            .appending(path: "Tests/Fixtures/\(release)/release.tar.xz")
        let tar = try ChildProcess("/usr/bin/env", ["tar", "xJf", archive.path, "-C", folder.path])
        let result = try await tar.result(timeoutSeconds: 60)
        try #require(result.exit == 0, "\(result)")
    }

    func path(_ name: String) -> String { "\(folder.path)/release/\(name)" }

    func decode<Value: Decodable>(_ type: Value.Type, from name: String) throws -> Value {
        try JSONDecoder().decode(type, from: try Data(contentsOf: URL(filePath: path(name))))
    }
}
