using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the API requests that deploy a namespace's secrets or configs. "File" means either kind.</summary>
internal sealed class FileRequests(NamespaceDeploy ns, ArgumentKind kind, ImmutableArray<FileChange> files)
{
    private readonly Dictionary<string, string> _ids = new(FileIds.Existing(files), StringComparer.Ordinal);

    /// <summary>The IDs by name, updated as requests are sent.</summary>
    public IReadOnlyDictionary<string, string> Ids => _ids;

    public IEnumerable<StackRequest> Writes(ImmutableArray<PlannedFile> planned) => files.Zip(planned)
        .Where(pair => pair.First.Kind != FileChangeKind.None).Select(pair => Write(pair.First, pair.Second.Location));

    public StackRequest Removal(TaskFileDto file) =>
        new(ns.Cli, $"remove {kind.Name}", file.Spec.Name!, ct => RemoveAsync(file, ct))
        {
            Subject = StackNames.OriginOf(file.Spec.Labels) ?? file.Spec.Name!,
            Phase = DeploymentPhases.Finish, OutputLines = [$"Removing {kind.Name} {file.Spec.Name}"],
            Query = new Dictionary<string, string> { ["retain"] = "1" }, // keeps a copy for a stack rollback
            // A batch does not call RemoveAsync. ConflictsWith lists the services whose current specs use the file.
            Tolerates = error => IsStillNeeded(error) && error.ConflictsWith.Count == 0,
        };

    public static void WarnNotRemoved(Invocation cli, string file, string? reason) =>
        cli.Error.WriteLine($"Warning: kept {file}: {reason}. Run the command again later to remove it.");

    private StackRequest Write(FileChange file, SourceLocation location)
    {
        var desired = file.Desired!;
        // A new version inherits omitted fields, so templating must be turned off explicitly.
        if (file.Kind == FileChangeKind.Replace)
            desired = desired with { Templating = desired.Templating ?? new DriverDto { Name = "" } };
        var verb =
            file.Kind switch { FileChangeKind.Create => "create", FileChangeKind.Label => "update", _ => "rotate" };
        return new(ns.Cli, $"{verb} {kind.Name}", file.Name, ct => SendAsync(file, desired, ct))
        {
            Subject = $"{kind.Name} {file.Name}", Location = location, Body = desired,
            OutputLines = [$"{(file.Kind == FileChangeKind.Create ? "Creating" : "Updating")} {kind.Name} {file.Name}"],
            Query = Deferred(file) is { } names ? new Dictionary<string, string> { ["deferred"] = names } : null,
            MapError = error => error.ExitCode == ExitCode.Failed ? Explain(file, error) : error,
        };
    }

    /// <summary>The services that a rotation skips, because they wait for a job and are updated after it.</summary>
    private string? Deferred(FileChange file)
    {
        if (file.Kind != FileChangeKind.Replace)
            return null;
        var names = ns.Changes.Services.Where(change => change.Current is { Spec: var spec } && change.AwaitedJobs.Any()
            && (kind == SecretOrConfigClient.Secret ? spec.SecretNames() : spec.ConfigNames()).Contains(file.Name));
        return string.Join(',', names.Select(change => change.Name)) is { Length: > 0 } list ? list : null;
    }

    private CliException Explain(FileChange file, CliException error)
    {
        if (file.Desired!.Driver is not null)
            return new(ExitCode.NotFound, error.Message);
        var isCertificate = ns.Changes.Services.Any(change => GatewayOptions.Certificates
            .Read(change.Current?.Spec.Labels).Contains(file.Name, StringComparer.OrdinalIgnoreCase));
        return isCertificate
            ? new(ExitCode.Conflict, error.Message, null,
                "To change domains together with their certificate, give the secret a new name.")
            : error;
    }

    private async Task SendAsync(FileChange file, TaskFileSpecDto spec, CancellationToken ct)
    {
        var api = ns.Cli.Api;
        if (file.Kind == FileChangeKind.Create)
            _ids[file.Name] = (await api.CreateFileAsync(kind, spec, ct)).Id;
        else if (file.Kind == FileChangeKind.Replace)
            _ids[file.Name] = (await api.CreateFileVersionAsync(kind, file.Current!.Id, spec, Deferred(file), ct)).Id;
        else
            await api.UpdateFileAsync(kind, file.Current!, spec, ct);
    }

    private async Task RemoveAsync(TaskFileDto file, CancellationToken ct)
    {
        try
        {
            await ns.Cli.Api.PruneFileAsync(kind, file.Id, ct);
        }
        catch (CliException e) when (IsStillNeeded(e))
        {
            WarnNotRemoved(ns.Cli, $"{kind.Name} {file.Spec.Name}", e.Message);
        }
    }

    /// <summary>An in-use error is tolerated if there are services: a failed update rolls back to the file.</summary>
    private bool IsStillNeeded(CliException error) => error.Code == ErrorCodes.InUse && !ns.Changes.Services.IsEmpty;
}
