using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>Checks that a tar archive which is relayed without parsing has its end marker.</summary>
public sealed class ArchiveEnd
{
    private const int MarkerBytes = 1024;

    private readonly byte[] _start = new byte[TarHeader.MagicOffset + 5];
    private long _length;
    private long _trailingZeros;

    public void Add(ReadOnlySpan<byte> data)
    {
        if (_length < _start.Length)
            data[..Math.Min(data.Length, _start.Length - (int)_length)].CopyTo(_start.AsSpan((int)_length));
        var last = data.LastIndexOfAnyExcept((byte)0);
        _trailingZeros = last < 0 ? _trailingZeros + data.Length : data.Length - last - 1;
        _length += data.Length;
    }

    /// <summary>Accepts any other format, such as a compressed archive, whose reader notices truncation.</summary>
    /// <exception cref="TaskAccessException">the marker is missing</exception>
    public void Require()
    {
        var isTar = _start.AsSpan(TarHeader.MagicOffset).SequenceEqual("ustar"u8);
        if (_trailingZeros < MarkerBytes && (_length == 0 || isTar))
            throw new TaskAccessException(TaskFailure.Failed, "the archive is truncated");
    }
}
