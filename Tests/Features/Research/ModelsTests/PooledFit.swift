import Foundation
import Testing

/// What scikit-learn makes of all patients' rows in one place.
struct PooledFit: Decodable {
    struct Input: Encodable {
        let family: String
        /// An outcome, then its covariates.
        let rows: [[Double]]
    }

    /// In CI the tests fail without it, and are not skipped.
    static let isWanted =
        FileManager.default.fileExists(atPath: "/usr/lib/python3/dist-packages/sklearn")
        || ProcessInfo.processInfo.environment["CI"]?.isEmpty == false

    let coefficients, errors: [Double]

    static func all(_ inputs: [Input]) throws -> [PooledFit] {
        let process = Process()
        let input = Pipe()
        let output = Pipe()
        process.executableURL = URL(filePath: "/usr/bin/python3")
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
        process.arguments = [folder.path + "/../../../Interop/regression.py"]
        process.environment = ["OPENBLAS_NUM_THREADS": "1"]
        process.standardInput = input
        process.standardOutput = output
        try process.run()
        try input.fileHandleForWriting.write(contentsOf: JSONEncoder().encode(inputs))
        try input.fileHandleForWriting.close()
        let answer = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "python3-sklearn is needed")
        return try JSONDecoder().decode([PooledFit].self, from: answer)
    }
}
