using System.Buffers;
using System.Text;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Runtimes split long log lines at a byte count, but a log plugin gets each piece as text. This moves the
/// start of a split UTF-8 character to its stream's next piece. Pure.</summary>
internal sealed class CharacterJoiner
{
    /// <summary>A shorter piece ends its line or the log.</summary>
    public const int PieceBytes = 64 * 1024;

    private readonly byte[]?[] _pending = new byte[]?[(int)LogStream.System + 1];

    public LogLine Join(LogLine line)
    {
        ref var pending = ref _pending[(int)line.Stream];
        var isSplit = line.Text.Length >= PieceBytes;
        if (pending is null && !isSplit)
            return line;
        byte[] text = [.. pending ?? [], .. line.Text.Span];
        var end = isSplit && Rune.DecodeLastFromUtf8(text, out _, out var length) == OperationStatus.NeedMoreData
            ? text.Length - length
            : text.Length;
        pending = end < text.Length ? text[end..] : null;
        return line with { Text = text.AsMemory(0, end) };
    }
}
