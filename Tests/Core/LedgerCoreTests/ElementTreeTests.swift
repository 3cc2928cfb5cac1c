import LedgerCore
import TestSupport
import Testing

@Suite struct ElementTreeTests {
    private static let secret = Digest((0..<32).map { UInt8($0) }) ?? .zero

    private static func tree(_ lines: [String], secret: Digest = secret) -> ElementTree {
        var tree = ElementTree(secret: secret)
        for line in lines { tree.add(Array(line.utf8)) }
        return tree
    }

    private static func lines(_ count: Int) -> [String] { (0..<count).map { "e[\($0)]=\($0)" } }

    /// Worked out by the second verifier.
    @Test func rootAndCommitmentAreThoseOfThePage() {
        let content = Array(
            """
            {"resourceType":"Patient", "name":[{"family":"Okafor","given":["Ann","B"]}],\
            "multipleBirthInteger":2}
            """.utf8)
        let lines = [
            #"resourceType="Patient""#, #"name[0].family="Okafor""#, #"name[0].given[0]="Ann""#,
            #"name[0].given[1]="B""#, "multipleBirthInteger=2",
        ]
        #expect(
            "\(Self.tree(lines).root)"
                == "14dd16cc5b83023831e039f5b512140923a3901e194a904a55fd78ed393a44a1")
        let commitment = Commitment(content: content, secret: Self.secret) { take in
            for line in lines { take(Array(line.utf8)) }
            return true
        }
        #expect(commitment.scheme == .elements)
        #expect(
            "\(commitment.value)"
                == "432bfd5d079dc78642b0c0205586d7006f6b1beb9214b47cbd844bfd55ec3813")
    }

    @Test func contentWithoutElementsIsCommittedToByItsBytes() {
        let content: [UInt8] = [1, 2, 3]
        let plain = Commitment(content: content, secret: Self.secret)
        // What was handed over before it showed that there are none counts for nothing.
        let other = Commitment(content: content, secret: Self.secret) { take in
            take([1])
            return false
        }
        #expect(other == plain && plain.scheme == .bytes)
        #expect(plain.opens(content, secret: Self.secret) { _ in false })
        #expect(!plain.opens(content, secret: .zero) { _ in false })
        let byElements = Commitment(scheme: .elements, value: plain.value)
        #expect(!byElements.opens(content, secret: Self.secret) { _ in false })
    }

    /// How many elements there are shows to within a factor of two only.
    @Test(arguments: [(0, 16), (1, 16), (16, 16), (17, 32), (32, 32), (33, 64), (1_000, 1_024)])
    func sizeIsAPowerOfTwo(_ elements: Int, _ leaves: Int) {
        #expect(Self.tree(Self.lines(elements)).size == leaves)
    }

    @Test func anyPartLeadsToTheRoot() async throws {
        for await item in Soak.cases(usual: 200, long: 20_000) {
            var random = item.random
            let count = Int.random(in: 0...70, using: &random)
            let tree = Self.tree(Self.lines(count))
            let shown = Set((0..<count).filter { _ in Int.random(in: 0..<4, using: &random) == 0 })
            let pieces = tree.pieces(showing: shown)
            #expect(Set(pieces.compactMap(\.element)) == shown, "\(item)")
            #expect(try ElementTree.root(of: pieces, size: tree.size) == tree.root, "\(item)")
        }
    }

    private static func fault(_ pieces: [ElementTree.Piece], size: Int) -> ElementTree.Fault? {
        do throws(ElementTree.Fault) {
            _ = try ElementTree.root(of: pieces, size: size)
            return nil
        } catch { return error }
    }

    @Test func piecesMustBeTheWholeTreeInOrder() throws {
        let tree = Self.tree(Self.lines(20))
        let pieces = tree.pieces(showing: [3, 7, 19])
        for (index, piece) in pieces.enumerated() {
            var fewer = pieces
            fewer.remove(at: index)
            #expect(Self.fault(fewer, size: tree.size) == .missing, "\(index)")
            var more = pieces
            more.insert(piece, at: index)
            #expect(Self.fault(more, size: tree.size) == .added, "\(index)")
            guard index > 0 else { continue }
            var swapped = pieces
            swapped.swapAt(index - 1, index)
            #expect(Self.fault(swapped, size: tree.size) == .disordered, "\(index)")
        }
        #expect(Self.fault([], size: 16) == .missing)
        // What hides two neighbours could hide both at once.
        let whole = tree.pieces(showing: [])
        #expect(whole.count == 1)
        let cut = tree.pieces(showing: Set(0..<20)).map {
            ElementTree.Piece(place: $0.place, leaves: $0.leaves, hash: $0.hash, element: nil)
        }
        #expect(Self.fault(cut, size: tree.size) == .malformed)
    }

    /// A diagnosis out of a few hundred is soon tried; its salt is not.
    @Test func hiddenElementOfASmallChoiceCannotBeGuessed() throws {
        let choice = (0..<500).map { #"reasonCode[0].text="diagnosis \#($0)""# }
        let hidden = 4
        var lines = Self.lines(16)
        lines[hidden] = choice[321]
        let tree = Self.tree(lines)
        let pieces = tree.pieces(showing: Set(0..<16).subtracting([hidden]))
        let hash = try #require(pieces.first { $0.element == nil }).hash
        func found(_ salts: [Digest]) -> [String] {
            choice.filter { line in
                salts.contains { ElementTree.hash(Array(line.utf8), salt: $0) == hash }
            }
        }
        // All that a disclosure gives away.
        let known = pieces.map(\.hash) + pieces.compactMap(\.element).map(tree.salt)
        #expect(found(known + [.zero]).isEmpty)
        // The same search with what it does not give away.
        #expect(found([tree.salt(hidden)]) == [choice[321]])
    }

    @Test func saltsDifferByElementAndSecret() {
        let tree = Self.tree([])
        let salts = (0..<1_000).map(tree.salt)
        #expect(Set(salts).count == salts.count)
        #expect(ElementTree(secret: .zero).salt(0) != salts[0])
        // The same value twice does not show as the same hash.
        let twins = Self.tree(["a=1", "a=1"]).pieces(showing: [0, 1]).filter { $0.element != nil }
        #expect(Set(twins.map(\.hash)).count == 2)
    }
}
