using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>Limits the size of each line or JSON value in restic's output, since repositories are untrusted.</summary>
internal sealed class ResticRecordStream(Stream output) : ForwardStream
{
    public const int MaxBytes = 4 << 20;

    private long _bytesInRecord;

    public override bool CanWrite => false;

    public static async Task ReadLinesAsync(Stream output, Action<string> onLine, CancellationToken ct)
    {
        await using var records = new ResticRecordStream(output);
        using var reader = new StreamReader(records);
        while (await reader.ReadLineAsync(ct) is { } line)
        {
            records.EndRecord();
            onLine(line);
        }
    }

    public void EndRecord() => _bytesInRecord = 0;

    public override async ValueTask<int> ReadAsync(
        Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        CountBytes(await output.ReadAsync(buffer, cancellationToken));

    public override int Read(Span<byte> buffer) => CountBytes(output.Read(buffer));

    private int CountBytes(int count) => (_bytesInRecord += count) <= MaxBytes
        ? count
        : throw new ResticException($"restic wrote a message of over {MaxBytes >> 20} MiB: run restic check");
}
