using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>Stores the values that secret plugins return for one task, as in-memory files for the daemon.</summary>
/// <remarks>Only the daemon reads them, and they survive its restart. A value is never replaced: a plugin may return a
/// new one each time, but probes and output redaction need the value that the container received.</remarks>
internal sealed record PluginSecrets(string Folder)
{
    public bool Has(FileId secret) => File.Exists(PathOf(secret));

    public void Add(FileId secret, ReadOnlyMemory<byte> data)
    {
        if (Has(secret))
            return;
        Directory.CreateDirectory(Folder, DurableFile.OwnerOnlyDirectory);
        var staging = PathOf(secret) + ".new";
        using (var file = RestrictedFile.OpenWrite(staging, FileMode.Create))
            file.Write(data.Span);
        File.Move(staging, PathOf(secret));
    }

    /// <returns>null if the value has not arrived</returns>
    /// <exception cref="RuntimeException">Rejected: the file cannot be read</exception>
    public byte[]? Find(FileId secret) => FileErrors.OrThrow(
        () => Has(secret) ? File.ReadAllBytes(PathOf(secret)) : null,
        e => RuntimeException.Rejected($"cannot read the value of a secret: {e.Message}", e));

    private string PathOf(FileId secret) => Path.Combine(Folder, secret.Value);
}
