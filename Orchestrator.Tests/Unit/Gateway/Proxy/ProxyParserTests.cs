using System.Buffers;
using System.Text;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class ProxyParserTests
{
    private static readonly string[] Headers =
    [
        "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n", "PROXY UNKNOWN\r\n", "\r\n\r\n\0\r\nQUIT\n\x20\0\0\0",
        "\r\n\r\n\0\r\nQUIT\n\x21\x21\0\x28" + new string('\x20', 40),
    ];

    private static readonly string[] PathParts =
        ["/", "/", "a", "api", ".", "..", "%2e", "%2F", "%5c", "\\", ";", ";x", "%", "%6", "%61", "%25", "?"];

    [Test]
    public void A_PROXY_header_is_complete_exactly_with_its_last_byte()
    {
        foreach (var header in Headers)
            for (var length = 0; length <= header.Length + 3; length++)
            {
                var status = ProxyProtocolHeader.Parse(Encoding.Latin1.GetBytes($"{header}GET"[..length]), out var consumed, out _);
                Assert.That((status, consumed), Is.EqualTo(length < header.Length
                    ? (OperationStatus.NeedMoreData, 0)
                    : (OperationStatus.Done, header.Length)));
            }
    }

    [Test]
    public void A_damaged_PROXY_header_is_never_read_beyond_its_end()
    {
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            var bytes = Encoding.Latin1.GetBytes(Headers[random.Next(Headers.Length)]);
            for (var changes = random.Next(1, 4); changes > 0; changes--)
                bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var input = bytes.AsSpan(0, random.Next(2) == 0 ? bytes.Length : random.Next(bytes.Length));
            var status = ProxyProtocolHeader.Parse(input, out var length, out var source);
            Assert.That(length <= input.Length && (status == OperationStatus.Done || (length == 0 && source is null)));
        }
    }

    [Test]
    public void A_normalized_path_has_only_plain_segments_and_stripping_removes_exactly_the_first()
    {
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            var target = "/" + string.Concat(random.GetItems(PathParts, random.Next(8)));
            var segments = Segments(target);
            Assert.That(segments is null || !segments.Any(segment => segment is "." or ".." || segment.Contains('\\')), target);
            if (segments is [_, .. var rest])
                Assert.That(Segments(RequestPath.WithoutSegments(target, 1)), Is.EqualTo(rest), target);
        }

        static string[]? Segments(string target) => RequestPath.Normalize(target) is { IsEmpty: false } path
            ? path.ToString().Split('/', StringSplitOptions.RemoveEmptyEntries)
            : null;
    }
}
