using System.Buffers.Binary;
using System.Net;
using System.Text.Json;

namespace Orchestrator.Client.Transport;

/// <summary>The body of a restore request: the JSON's length (4 bytes, big-endian), the JSON, the backup.</summary>
internal sealed class RestoreContent(Stream backup, RestoreRequestDto request) : HttpContent
{
    protected override void SerializeToStream(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(request, WireJson.Default.RestoreRequestDto);
        Span<byte> length = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteInt32BigEndian(length, json.Length);
        stream.Write(length);
        stream.Write(json);
        backup.CopyTo(stream);
    }

    /// <summary>A required override. The client sends synchronously, which uses the other method.</summary>
    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        SerializeToStream(stream, context, CancellationToken.None);
        return Task.CompletedTask;
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
