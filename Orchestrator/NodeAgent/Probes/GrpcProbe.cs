using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text;

namespace Orchestrator.NodeAgent.Probes;

/// <summary>One call of <c>grpc.health.v1.Health/Check</c>, over HTTP/2 without TLS.</summary>
internal static class GrpcProbe
{
    /// <summary>A compression flag and a length precede each message.</summary>
    private const int HeaderBytes = 5;

    private const byte ServiceTag = 0x0a;
    private const ulong StatusTag = 0x08;

    /// <param name="target"><c>PORT</c> or <c>PORT/SERVICE</c></param>
    /// <returns>why it failed; null for a success</returns>
    public static async Task<string?> CheckAsync(string target, ProbeDialer dialer, CancellationToken ct)
    {
        var parts = target.Split('/', 2);
        using var handler = dialer.CreateHandler();
        using var client = new HttpClient(handler)
        {
            Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = 16 * 1024,
        };
        using var request = new HttpRequestMessage(
            HttpMethod.Post, $"http://localhost:{parts[0]}/grpc.health.v1.Health/Check")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(EncodeRequest(parts is [_, var service] ? service : "")),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.TE.ParseAdd("trailers");
        request.Headers.UserAgent.ParseAdd("swarmnet-probe");
        using var response = await client.SendAsync(request, ct);
        var body = await response.Content.ReadAsByteArrayAsync(ct);
        return (GrpcStatusOf(response.TrailingHeaders) ?? GrpcStatusOf(response.Headers)) switch
        {
            null => $"not a gRPC response (HTTP status {(int)response.StatusCode})",
            "0" => ProblemOf(body),
            "5" => "the server does not know this service",
            "12" => "the server does not implement grpc.health.v1.Health",
            var code => $"gRPC status {code[..Math.Min(code.Length, 10)]}",
        };
    }

    /// <param name="frame">a framed <c>HealthCheckResponse</c></param>
    /// <returns>null if its status is <c>SERVING</c></returns>
    public static string? ProblemOf(ReadOnlySpan<byte> frame) => StatusOf(frame) switch
    {
        null => "the response is malformed",
        1 => null,
        2 => "status NOT_SERVING",
        3 => "status SERVICE_UNKNOWN",
        _ => "status UNKNOWN",
    };

    private static string? GrpcStatusOf(HttpResponseHeaders headers) =>
        headers.TryGetValues("grpc-status", out var values) ? values.First() : null;

    private static byte[] EncodeRequest(string service)
    {
        using var frame = new MemoryStream();
        using var writer = new BinaryWriter(frame, Encoding.UTF8);
        writer.Write(new byte[HeaderBytes]);
        if (service.Length > 0)
        {
            writer.Write(ServiceTag);
            writer.Write(service); // a varint length and UTF-8, as in Protocol Buffers
        }
        var bytes = frame.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), bytes.Length - HeaderBytes);
        return bytes;
    }

    private static ulong? StatusOf(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < HeaderBytes || frame[0] != 0
            || BinaryPrimitives.ReadInt32BigEndian(frame[1..]) != frame.Length - HeaderBytes)
            return null;
        ulong? status = 0;
        for (var rest = frame[HeaderBytes..]; !rest.IsEmpty && status is not null;)
        {
            var tag = ReadVarint(ref rest);
            if (tag == StatusTag)
            {
                status = ReadVarint(ref rest);
                continue;
            }
            // An unknown field is skipped by its wire type.
            ulong? skipped = (tag & 7) switch
            {
                0 => ReadVarint(ref rest) is null ? null : 0,
                1 => 8,
                2 => ReadVarint(ref rest),
                5 => 4,
                _ => null,
            };
            if (skipped is not { } length || length > (ulong)rest.Length)
                return null;
            rest = rest[(int)length..];
        }
        return status;
    }

    private static ulong? ReadVarint(ref ReadOnlySpan<byte> rest)
    {
        var value = 0UL;
        for (var shift = 0; shift < 64 && !rest.IsEmpty; shift += 7)
        {
            var part = rest[0];
            rest = rest[1..];
            value |= (ulong)(part & 0x7f) << shift;
            if (part < 0x80)
                return value;
        }
        return null;
    }
}
