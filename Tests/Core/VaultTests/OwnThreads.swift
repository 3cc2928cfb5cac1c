import Testing
import Threads

@testable import Vault

/// Runs tests that wait thousands of times on the vault's threads: other tests take the cooperative
/// ones for long calculations, and each wait would last until one of these ends.
struct OwnThreads: SuiteTrait, TestTrait, TestScoping {
    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await StorageThreads.run(function)
    }
}

extension Trait where Self == OwnThreads {
    static var ownThreads: OwnThreads { OwnThreads() }
}
