import CairnKit

/// One page, or one part of several pages, of this feature. It is made for each request.
protocol CareHandler: RouteHandler {
    var care: CareReader { get }
    init(care: CareReader)
}

extension CareHandler {
    init(context: RouteContext) throws { self.init(care: try CareReader(context: context)) }

    var context: RouteContext { care.context }
    var caller: Caller { care.caller }
    var reader: RecordReader { care.reader }
    var nowMs: Int64 { care.nowMs }
    var zone: ReaderZone { care.zone }
}
