/// Where the frames of an image are (PS3.5 sections 8.1 and A.4).
extension DICOMFile {
    private var pixels: DICOMElement? {
        if let omitted, DICOMTag.allPixelData.contains(omitted.tag) { return omitted }
        return DICOMTag.allPixelData.lazy.compactMap { dataSet[$0] }.first { _ in true }
    }

    /// The number of frames; 0 without pixel data.
    package var frameCount: Int { pixels == nil ? 0 : max(integer(.numberOfFrames) ?? 1, 1) }

    private var frameBits: Int {
        let isSubsampled = text(.photometricInterpretation)?.hasSuffix("_422") == true
        let samples = isSubsampled ? 2 : min(integer(.samplesPerPixel) ?? 1, 4)
        let factors = [
            integer(.rows), integer(.columns), samples, integer(.bitsAllocated).map { min($0, 64) },
        ]
        return factors.reduce(1) { $0 * min(max($1 ?? 0, 0), 0xffff) }
    }

    /// Refuses pixel data that is shorter than the image it belongs to.
    package func checkPixels() throws {
        guard let pixels else { return }
        guard frameCount <= DICOMLimits.framesMax else {
            throw DICOMError("it has more than \(DICOMLimits.framesMax) frames")
        }
        let expected = (frameBits * frameCount + 7) / 8
        guard pixels.fragments == nil, syntax.isNative, pixels.range.count < expected else {
            return
        }
        throw DICOMError(
            "the pixel data is truncated: it has \(pixels.range.count) bytes, "
                + "but the image needs \(expected)")
    }

    /// The pieces of each frame in `bytes`. It is `nil` where frames are not ranges of whole bytes:
    /// in a video, and in some bitmaps.
    package var frameRanges: [[Range<Int>]]? {
        guard let pixels, (try? checkPixels()) != nil else { return nil }
        if let fragments = pixels.fragments { return frames(among: fragments) }
        let bits = frameBits
        let count = frameCount
        let start = pixels.range.lowerBound
        let size = (bits + 7) / 8
        guard bits > 0, bits % 8 == 0 || count == 1, size * count <= pixels.range.count else {
            return nil
        }
        return (0..<count).map { [start + $0 * size..<start + ($0 + 1) * size] }
    }

    /// The frames with these numbers, which count from 1; `nil` if one cannot be found.
    package func frames(_ numbers: [Int]) -> [[UInt8]]? {
        let count = frameCount
        guard let pixels, numbers.allSatisfy({ $0 >= 1 && $0 <= count }) else { return nil }
        if let ranges = frameRanges {
            return numbers.map { ranges[$0 - 1].reduce(into: []) { $0 += bytes[$1] } }
        }
        let bits = frameBits
        guard pixels.fragments == nil, count <= DICOMLimits.framesMax, bits > 0,
            bits * count <= pixels.range.count * 8
        else { return nil }
        return numbers.map { number in
            var frame = [UInt8](repeating: 0, count: (bits + 7) / 8)
            for bit in 0..<bits {
                let source = (number - 1) * bits + bit
                let value = bytes[pixels.range.lowerBound + source / 8] >> (source % 8) & 1
                frame[bit / 8] |= value << (bit % 8)
            }
            return frame
        }
    }

    private func frames(among items: [Range<Int>]) -> [[Range<Int>]]? {
        let fragments = Array(items.dropFirst())
        let count = frameCount
        guard let table = items.first, let first = fragments.first else { return nil }
        if count == 1 { return [fragments] }
        if count == fragments.count { return fragments.map { [$0] } }
        let offsets = excerpts[table.lowerBound] ?? Array(bytes[table])
        let starts = Set(
            (0..<table.count / 4).map {
                Int(offsets.word(at: 4 * $0, size: 4, isBigEndian: false))
            })
        var frames: [[Range<Int>]] = []
        for fragment in fragments {
            // Without an offset table, a frame begins with the start marker of JPEG or JPEG 2000.
            let begins =
                starts.isEmpty
                ? [[0xff, 0xd8, 0xff], [0xff, 0x4f, 0xff]].contains(
                    excerpts[fragment.lowerBound] ?? Array(bytes[fragment].prefix(3)))
                : starts.contains(fragment.lowerBound - first.lowerBound)
            if begins || frames.isEmpty { frames.append([]) }
            frames[frames.count - 1].append(fragment)
        }
        return frames.count == count ? frames : nil
    }
}
