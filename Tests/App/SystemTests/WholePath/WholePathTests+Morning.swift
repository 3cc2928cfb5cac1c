import Foundation
import Testing

extension WholePathTests {
    @Test func aPatientIsBookedSeenSuppliedAndBilled() async throws {
        let walk = try ChildProcess(
            CairnBinary.repository.appending(path: "Tests/Console/morning.py").path,
            [try FullDemo.current.person("doctor").url])
        let result = try await walk.result(timeoutSeconds: 900)
        #expect(result.exit == 0, "\(result.stdout)\(result.stderr)")
    }
}
