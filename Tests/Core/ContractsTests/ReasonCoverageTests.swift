import Contracts
import Foundation
import TestSupport
import Testing

@Suite struct ReasonCoverageTests {
    /// A reason has a `RefusedCase`, or is expected by the tests of its contract's feature.
    @Test func everyReasonHasATest() throws {
        let declared = try SourceTree.matches(of: /let \w+ = RefusalReason\("([\w-]+)"\)/)
        let names = try SourceTree.matches(of: /let (\w+) = RefusalReason\("[\w-]+"\)/)
        let covered = Set(RefusedCase.all.map(\.reason.rawValue))
        #expect(declared.count > 60 && covered.isSubset(of: declared))
        let folder = SourceTree.root + "/Tests/Features/"
        let words = try Set(
            FileManager.default.subpathsOfDirectory(atPath: folder)
                .filter { $0.hasSuffix(".swift") }
                .flatMap { try String(contentsOfFile: folder + $0, encoding: .utf8).words })
        for (reason, name) in zip(declared, names) where !covered.contains(reason) {
            #expect(words.contains(name[...]), "no test expects \(reason)")
        }
    }
}

extension String {
    fileprivate var words: [Substring] { split { !$0.isLetter && !$0.isNumber } }
}
