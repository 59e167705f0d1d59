using Orchestrator.Core.LogArchive;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Joins small blocks. A quiet task sends a block for each line, which compresses badly. Pure.</summary>
internal static class BlockCompaction
{
    /// <returns>blocks that cover the same numbers, equally often</returns>
    public static IEnumerable<ArchiveBlock> Join(IEnumerable<ArchiveBlock> blocks)
    {
        foreach (var source in blocks.GroupBy(block => block.Source.Id, StringComparer.Ordinal))
        {
            var (parts, bytes) = (new List<ArchiveBlock>(), 0);
            foreach (var block in source.OrderBy(block => block.First))
            {
                if (parts is [.., var last]
                    && (block.First != last.End || bytes + block.RawBytes > BlockBuilder.TargetBytes))
                {
                    foreach (var joined in JoinConsecutive(parts))
                        yield return joined;
                    (parts, bytes) = ([], 0);
                }
                parts.Add(block);
                bytes += block.RawBytes;
            }
            foreach (var joined in JoinConsecutive(parts))
                yield return joined;
        }
    }

    private static List<ArchiveBlock> JoinConsecutive(List<ArchiveBlock> parts)
    {
        if (parts.Count == 1)
            return parts;
        try
        {
            var builder = new BlockBuilder(parts[0].First);
            foreach (var record in parts.SelectMany(part => ArchiveCodec.Decode(part)))
                builder.Add(record);
            var joined = builder.Build(parts[^1] with { HasChunks = parts.Exists(part => part.HasChunks) });
            return joined.End == parts[^1].End ? [joined] : parts;
        }
        catch (InvalidDataException)
        {
            return parts; // a reader reports the malformed one
        }
    }
}
