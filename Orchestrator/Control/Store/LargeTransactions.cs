using System.Buffers;
using System.Security.Cryptography;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Store;

/// <summary>Converts between a transaction that exceeds one log entry and its stored parts. Pure.</summary>
internal static class LargeTransactions
{
    /// <summary>Each manager holds a transaction in memory several times while it applies it.</summary>
    public const int MaxBytes = 256 * 1024 * 1024;

    /// <summary>Small enough not to delay the entries of other writers.</summary>
    private const int PartBytes = 1024 * 1024;

    public static IEnumerable<TransactionPart> Split(ReadOnlyMemory<byte> command)
    {
        for (var start = 0; start < command.Length; start += PartBytes)
        {
            var data = command.Slice(start, Math.Min(PartBytes, command.Length - start));
            yield return new() { Digest = Convert.ToHexStringLower(SHA256.HashData(data.Span)), Data = data };
        }
    }

    /// <returns>null if another transaction or the leader has deleted a part</returns>
    public static Transaction? Assemble(StateSnapshot state, ImmutableArray<string> digests)
    {
        var parts = state.All(StoredKinds.TransactionParts);
        if (!digests.All(parts.ContainsKey))
            return null;
        var command = new ArrayBufferWriter<byte>(digests.Sum(digest => parts[digest].Data.Length));
        foreach (var digest in digests)
            command.Write(parts[digest].Data.Span);
        return RecordSerializer.Deserialize<Transaction>(command.WrittenMemory);
    }
}
