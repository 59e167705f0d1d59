using System.Buffers;
using Orchestrator.Control.Backups;
using Orchestrator.Core.Recovery;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Writes the encrypted file that <c>swarmnet restore</c> reads.</summary>
internal static class StateBackup
{
    public const int MaxBytes = 1024 * 1024 * 1024;

    /// <exception cref="StorageException">the state is too large; nothing was written</exception>
    public static async Task WriteAsync(
        Stream target, SerializedBackup backup, string passphrase, IdSource ids, CancellationToken ct)
    {
        var content = new ArrayBufferWriter<byte>();
        RecordSerializer.Serialize(content, backup);
        if (content.WrittenCount > MaxBytes)
            throw new StorageException(StorageFailure.TooLarge, "the cluster state is larger than "
                + $"{MaxBytes >> 20} MiB, the size limit for backups: copy a manager's data directory "
                + "instead, while its daemon is stopped");
        using var key = BackupKey.Create(passphrase, ids.Fill);
        await BackupFile.WriteAsync(target, content.WrittenMemory, key, ct);
    }
}
