using System.Text;
using static Orchestrator.Core.Primitives.Archives.TarHeader;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>Rewrites the owners in a streamed GNU tar archive. A tar writer would buffer each of its files.</summary>
/// <param name="ownerOf">returns the owner for an entry's name; null leaves the entry unchanged</param>
public sealed class OwnerFilter(Func<string, (uint User, uint Group)?> ownerOf)
{
    private const int MaxNameBytes = 4096;
    private const byte LongName = (byte)'L';

    private readonly List<byte> _longName = [];
    private byte[] _incomplete = [];
    private long _contentBlocks;
    private bool _isInLongName;

    /// <returns>the blocks that this data completes</returns>
    public ReadOnlyMemory<byte> Transform(ReadOnlySpan<byte> data)
    {
        byte[] all = [.. _incomplete, .. data];
        var length = all.Length - (all.Length % BlockBytes);
        _incomplete = all[length..];
        for (var offset = 0; offset < length; offset += BlockBytes)
        {
            var block = all.AsSpan(offset, BlockBytes);
            if (_contentBlocks == 0)
            {
                RewriteHeader(block);
                continue;
            }
            _contentBlocks--;
            if (_isInLongName && _longName.Count < MaxNameBytes)
                _longName.AddRange(block);
        }
        return all.AsMemory(0, length);
    }

    private void RewriteHeader(Span<byte> header)
    {
        _contentBlocks = (ReadNumber(header[Size]) + BlockBytes - 1) / BlockBytes;
        _isInLongName = header[TypeOffset] == LongName;
        // Only these are files, links and directories. The others describe the next entry, or end the archive.
        if (header[TypeOffset] is < (byte)'0' or > (byte)'5')
            return;
        var name = Encoding.UTF8.GetString(_longName.Count > 0 ? [.. _longName] : header[Name]).Split('\0')[0];
        _longName.Clear();
        if (ownerOf(name) is not { } owner)
            return;
        WriteNumber(header[User], owner.User);
        WriteNumber(header[Group], owner.Group);
        WriteChecksum(header);
    }
}
