using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the API requests that deploy a namespace's secrets or configs. "File" means either kind.</summary>
/// <remarks>Changed content is rotated: it becomes a new version under the same name. Each request can be sent in two
/// ways. In a batch, a manager executes its action and body. Otherwise the client calls its send function.</remarks>
internal sealed class FileRequests(NamespaceDeploy ns, ArgumentKind kind, ImmutableArray<FileChange> files)
{
    private readonly Dictionary<string, string> _ids = new(FileIds.Existing(files), StringComparer.Ordinal);

    /// <summary>The IDs by name, updated as requests are sent.</summary>
    public IReadOnlyDictionary<string, string> Ids => _ids;

    public IEnumerable<StackRequest> Writes() => files.Where(file => file.Kind != FileChangeKind.None).Select(Write);

    public StackRequest Removal(TaskFileDto file) =>
        new(ns.Cli, $"remove {kind.Name}", file.Spec.Name!, ct => RemoveAsync(file, ct))
        {
            Subject = StackNames.OriginOf(file.Spec.Labels) ?? file.Spec.Name!,
            Phase = DeploymentPhases.Finish, OutputLines = [$"Removing {kind.Name} {file.Spec.Name}"],
            Query = new Dictionary<string, string> { ["retain"] = "1" }, // keeps a copy for a stack rollback
            // In a batch, the error lists the services whose current specs use the file. Those make it a real conflict.
            Tolerates = error => IsStillNeeded(error) && error.ConflictsWith.Count == 0,
        };

    public static void WarnNotRemoved(Invocation cli, string file, string? reason) =>
        cli.Error.WriteLine($"Warning: kept {file}: {reason}. Run the command again later to remove it.");

    private StackRequest Write(FileChange file) => file.Kind switch
    {
        FileChangeKind.Create => Creation(file),
        FileChangeKind.Label => Request(
            "update", file, file.Desired!, ct => ns.Cli.Api.UpdateFileAsync(kind, file.Current!, file.Desired!, ct)),
        _ => Rotation(file),
    };

    private StackRequest Creation(FileChange file) => Request("create", file, file.Desired!,
        async ct => _ids[file.Name] = (await ns.Cli.Api.CreateFileAsync(kind, file.Desired!, ct)).Id);

    private StackRequest Rotation(FileChange file)
    {
        // A new version inherits omitted fields, so templating must be turned off explicitly.
        var spec = file.Desired! with { Templating = file.Desired.Templating ?? new DriverDto { Name = "" } };
        var deferred = DeferredServices(file);
        var query = deferred is null ? null : new Dictionary<string, string> { ["deferred"] = deferred };
        return Request("rotate", file, spec, SendAsync, query);

        async Task SendAsync(CancellationToken ct) =>
            _ids[file.Name] = (await ns.Cli.Api.CreateFileVersionAsync(kind, file.Current!.Id, spec, deferred, ct)).Id;
    }

    private StackRequest Request(
        string verb, FileChange file, TaskFileSpecDto body, Func<CancellationToken, Task> send,
        Dictionary<string, string>? query = null) => new(ns.Cli, $"{verb} {kind.Name}", file.Name, send)
        {
            Subject = $"{kind.Name} {file.Name}", Location = file.Planned.Location, Body = body, Query = query,
            OutputLines = [$"{(file.Kind == FileChangeKind.Create ? "Creating" : "Updating")} {kind.Name} {file.Name}"],
            MapError = error => error.ExitCode == ExitCode.Failed ? WithSpecificExitCode(file, error) : error,
        };

    /// <summary>The services that a rotation skips, because they wait for a job and are updated after it.</summary>
    /// <returns>their names, separated by commas; null if there are none</returns>
    private string? DeferredServices(FileChange file)
    {
        var names = ns.Changes.Services
            .Where(change => change.Current is { } current && change.AwaitedJobs.Any() && Uses(current.Spec, file))
            .Select(change => change.Name);
        return string.Join(',', names) is { Length: > 0 } list ? list : null;
    }

    private bool Uses(ServiceSpecDto service, FileChange file) =>
        (kind == SecretOrConfigClient.Secret ? service.SecretNames() : service.ConfigNames()).Contains(file.Name);

    /// <summary>Infers the cause of a general failure from the kind of file. For a secret with a driver, the assumed
    /// cause is a plugin that is not enabled. For a certificate, it is a deployed domain that the new one omits.
    /// </summary>
    private CliException WithSpecificExitCode(FileChange file, CliException error)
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

    /// <summary>If the stack has services, their earlier specs may still refer to the file, so that a failed update
    /// can be rolled back. The managers then reject the removal, and the file is kept.</summary>
    private bool IsStillNeeded(CliException error) => error.Code == ErrorCodes.InUse && !ns.Changes.Services.IsEmpty;
}
