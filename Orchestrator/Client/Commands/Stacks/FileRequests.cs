using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the API requests that deploy the files of a namespace: either its secrets or its configs.</summary>
internal sealed class FileRequests(NamespaceStep ns, ArgumentKind kind, ImmutableArray<FileStep> files)
{
    private readonly Dictionary<string, string> _ids = new(FileIds.Existing(files), StringComparer.Ordinal);

    /// <summary>The IDs by name, updated as requests are sent.</summary>
    public IReadOnlyDictionary<string, string> Ids => _ids;

    public IEnumerable<StackRequest> Writes(ImmutableArray<PlannedFile> planned) => files.Zip(planned)
        .Where(pair => pair.First.Kind != FileStepKind.None).Select(pair => Write(pair.First, pair.Second.Location));

    public StackRequest Removal(TaskFileDto file) =>
        new(ns.Run, $"remove {kind.Name}", file.Spec.Name!, ct => RemoveAsync(file, ct))
        {
            Subject = StackNames.OriginOf(file.Spec.Labels) ?? file.Spec.Name!,
            Phase = DeploymentPhases.Finish, OutputLines = [$"Removing {kind.Name} {file.Spec.Name}"],
            Query = new Dictionary<string, string> { ["retain"] = "1" },
            Tolerates = error => IsStillNeeded(error) && error.ConflictsWith.Count == 0,
        };

    public static void WarnNotRemoved(Invocation run, string file, string? reason) =>
        run.Error.WriteLine($"Warning: kept {file}: {reason}. Run the command again later to remove it.");

    private StackRequest Write(FileStep file, SourceLocation location)
    {
        var wanted = file.Wanted!;
        // A new version inherits omitted fields, so templating must be turned off explicitly.
        if (file.Kind == FileStepKind.Replace)
            wanted = wanted with { Templating = wanted.Templating ?? new DriverDto { Name = "" } };
        var verb = file.Kind switch { FileStepKind.Create => "create", FileStepKind.Label => "update", _ => "rotate" };
        return new(ns.Run, $"{verb} {kind.Name}", file.Name, ct => SendAsync(file, wanted, ct))
        {
            Subject = $"{kind.Name} {file.Name}", Location = location, Body = wanted,
            OutputLines = [$"{(file.Kind == FileStepKind.Create ? "Creating" : "Updating")} {kind.Name} {file.Name}"],
            Query = Deferred(file) is { } names ? new Dictionary<string, string> { ["deferred"] = names } : null,
            MapError = error => error.ExitCode == ExitCode.Failed ? Explain(file, error) : error,
        };
    }

    /// <summary>The services that a rotation skips, because they wait for a job and are updated after it.</summary>
    private string? Deferred(FileStep file)
    {
        if (file.Kind != FileStepKind.Replace)
            return null;
        var names = ns.Steps.Services.Where(step => step.Before is { Spec: var stored } && step.AwaitedJobs.Any()
            && (kind == TaskFileClient.Secret ? stored.SecretNames() : stored.ConfigNames()).Contains(file.Name));
        return string.Join(',', names.Select(step => step.Name)) is { Length: > 0 } list ? list : null;
    }

    private CliException Explain(FileStep file, CliException error)
    {
        if (file.Wanted!.Driver is not null)
            return new(ExitCode.NotFound, error.Message);
        var isCertificate = ns.Steps.Services.Any(step => GatewayOptions.Certificates.Read(step.Before?.Spec.Labels)
            .Contains(file.Name, StringComparer.OrdinalIgnoreCase));
        return isCertificate
            ? new(ExitCode.Conflict, error.Message, null,
                "To change domains together with their certificate, give the secret a new name.")
            : error;
    }

    private async Task SendAsync(FileStep file, TaskFileSpecDto wanted, CancellationToken ct)
    {
        var api = ns.Run.Api;
        if (file.Kind == FileStepKind.Create)
            _ids[file.Name] = (await api.CreateFileAsync(kind, wanted, ct)).Id;
        else if (file.Kind == FileStepKind.Replace)
            _ids[file.Name] = (await api.CreateFileVersionAsync(kind, file.Before!.Id, wanted, Deferred(file), ct)).Id;
        else
            await api.UpdateFileAsync(kind, file.Before!, wanted, ct);
    }

    private async Task RemoveAsync(TaskFileDto file, CancellationToken ct)
    {
        try
        {
            await ns.Run.Api.PruneFileAsync(kind, file.Id, ct);
        }
        catch (CliException e) when (IsStillNeeded(e))
        {
            WarnNotRemoved(ns.Run, $"{kind.Name} {file.Spec.Name}", e.Message);
        }
    }

    /// <summary>An in-use error is tolerated if there are services: a failed update rolls back to the file.</summary>
    private bool IsStillNeeded(CliException error) => error.Code == ErrorCodes.InUse && !ns.Steps.Services.IsEmpty;
}
