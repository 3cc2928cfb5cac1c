/// How the stored values of a frame are to be understood.
extension DICOMFile {
    private static let perFrameGroups: DICOMTag = 0x5200_9230
    private static let sharedGroups: DICOMTag = 0x5200_9229
    /// The Pixel Value Transformation and Frame VOI LUT groups, with what each stands for.
    private static let greyGroups: [(group: DICOMTag, tags: [DICOMTag])] = [
        (0x0028_9145, [.rescaleIntercept, .rescaleSlope, .modalityLUTSequence]),
        (0x0028_9132, [.windowCenter, .windowWidth, .voiLUTFunction, .voiLUTSequence]),
    ]

    /// An enhanced image with one frame's rescale and window at the top level, in place of the
    /// functional groups (PS3.3 C.7.6.16.2); `nil` for any other.
    package func flattened(forFrame number: Int) -> [UInt8]? {
        let groups =
            dataSet.items(Self.perFrameGroups).dropFirst(number - 1).prefix(1)
            + dataSet.items(Self.sharedGroups).prefix(1)
        guard !groups.isEmpty, let first = dataSet.elements.first?.extent.lowerBound else {
            return nil
        }
        var writer = DICOMWriter(
            syntax: syntax == .deflated ? .explicitLittleEndian : syntax,
            isExplicit: ValueRepresentation(bytes[first + 4], bytes[first + 5]) != nil)
        var replaced = [Self.perFrameGroups, Self.sharedGroups]
        for (group, tags) in Self.greyGroups {
            guard
                let item = groups.flatMap({ $0.items(group) }).first(where: { !$0.elements.isEmpty }
                )
            else { continue }
            replaced += tags
            for element in tags.compactMap({ item[$0] }) {
                if element.type == .sq {
                    writer.set(element.tag, encoded: Array(bytes[element.extent]))
                } else {
                    writer.set(element.tag, element.type, bytes: Array(bytes[element.range]))
                }
            }
        }
        for element in dataSet.elements
        where element.tag.element != 0 && !replaced.contains(element.tag) {
            writer.set(element.tag, encoded: Array(bytes[element.extent]))
        }
        return writer.file(sopClass: text(.sopClass) ?? "", instance: text(.sopInstance) ?? "")
    }

    /// A frame of this decoded file in the layout that the original's attributes describe
    /// (PS3.3 C.7.6.3.1.2 and C.7.6.3.1.3); `nil` if there is no such layout.
    package func arranged(_ frame: [UInt8], as original: DICOMFile) -> [UInt8]? {
        guard integer(.samplesPerPixel) == 3 else { return frame }
        let own = text(.photometricInterpretation)
        let stated = original.text(.photometricInterpretation)
        let size = min(max((integer(.bitsAllocated) ?? 8) / 8, 1), 8)
        let count = frame.count / size / 3
        let isPlanar = integer(.planarConfiguration) == 1
        func start(_ pixel: Int, _ sample: Int, _ isPlanar: Bool) -> Int {
            size * (isPlanar ? sample * count + pixel : 3 * pixel + sample)
        }
        var output: [UInt8] = []
        output.reserveCapacity(frame.count)
        func copy(_ pixel: Int, _ sample: Int) {
            let from = start(pixel, sample, isPlanar)
            for place in from..<from + size { output.append(frame[place]) }
        }
        if stated == "YBR_FULL_422" {
            if own == stated { return frame }
            guard own == "YBR_FULL", integer(.columns)?.isMultiple(of: 2) == true else {
                return nil
            }
            for pixel in stride(from: 0, to: count - 1, by: 2) {
                copy(pixel, 0)
                copy(pixel + 1, 0)
                for sample in 1...2 { copy(pixel, sample) }
            }
            return output
        }
        // These name a transform inside a JPEG 2000 stream, which decodes to RGB (PS3.5 8.2.4).
        guard own == stated || own == "RGB" && ["YBR_RCT", "YBR_ICT"].contains(stated) else {
            return nil
        }
        guard isPlanar != (original.integer(.planarConfiguration) == 1) else { return frame }
        for place in 0..<3 * count {
            if isPlanar { copy(place / 3, place % 3) } else { copy(place % count, place / count) }
        }
        return output
    }
}
