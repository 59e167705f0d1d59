namespace Orchestrator.Control.Backups;

/// <summary>A restore may read the repository of another namespace. The users of the restore's own namespace can read
/// its messages, so those must name neither that repository nor its secrets. Pure.</summary>
public static class ForeignRepositories
{
    private const string Placeholder = "[repository]";

    /// <exception cref="StorageException">a secret of another namespace is unusable</exception>
    public static void RequireSecrets(StateSnapshot state, BackupRun run, StepCall call)
    {
        var ns = call.NamespaceIn(run);
        if (ns == run.Namespace)
            return;
        try
        {
            var password = RepositoryPasswords.Candidates(state, ns, call.Repository).FirstOrDefault();
            RepositorySecrets.Resolve(state, ns, call.Repository, password);
        }
        catch (StorageException)
        {
            throw StorageException.Invalid($"a secret of the source's repository is unusable: {Advice(run)}");
        }
    }

    public static ResticResult Redact(BackupRun run, StepCall call, ResticResult result)
    {
        if (call.NamespaceIn(run) == run.Namespace)
            return result;
        if (call.Request.Operation == ResticOperation.List && result.Error.Length > 0)
            return result with { Error = $"the source's repository cannot be read: {Advice(run)}" };
        // The error of a transfer may concern the target, as a full disk does, so most of it is kept.
        return result with { Error = Redact(result.Error, call), Warning = Redact(result.Warning, call) };
    }

    /// <summary>restic also prints the host and the path of an S3 location separately.</summary>
    private static string Redact(string text, StepCall call)
    {
        var location = call.Repository.Location;
        string[] parts = call.Repository.IsFolder ? [] : location["s3:".Length..].Split("//")[^1].Split('/', 2);
        return parts.Concat(parts.Take(1).Select(host => host.Split(':')[0])).Prepend(location)
            .Aggregate(text, (current, part) => current.Replace(part, Placeholder, StringComparison.Ordinal));
    }

    private static string Advice(BackupRun run) => "for the cause, run swarmnet volume snapshots --namespace "
        + $"{run.ForeignNamespace} {ShellWords.Quote(run.Source)}";
}
