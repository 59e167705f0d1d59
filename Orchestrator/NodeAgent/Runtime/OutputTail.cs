using System.Text;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Keeps the end of a command's output for error messages. Thread-safe.</summary>
internal sealed class OutputTail
{
    public const int MaxBytes = 256;

    private readonly Lock _lock = new();
    private byte[] _tail = [];

    /// <summary>The last non-blank line.</summary>
    public string Text
    {
        get
        {
            lock (_lock)
                return Encoding.UTF8.GetString(_tail).ReplaceLineEndings("\n").Trim().Split('\n')[^1].Trim();
        }
    }

    public void Add(ReadOnlySpan<byte> written)
    {
        lock (_lock)
        {
            byte[] all = [.. _tail, .. written[^Math.Min(written.Length, MaxBytes)..]];
            _tail = all[^Math.Min(all.Length, MaxBytes)..];
        }
    }

    public async Task AddAllAsync(Stream output, CancellationToken ct)
    {
        var buffer = new byte[4096];
        int count;
        while ((count = await output.ReadAsync(buffer, ct)) > 0)
            Add(buffer.AsSpan(0, count));
    }
}
