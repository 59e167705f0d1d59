using System.CommandLine;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Contexts;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Gets the data of secrets, which Swarm's API never returns. It stays in this process's memory.</summary>
internal sealed class SecretSources(ImportRun import)
{
    private const string FileFlag = "--secret";
    private const string FolderFlag = "--secrets-dir";
    private const string ReaderFlag = "--read-secrets";

    /// <summary>After this time the task ends by itself, even if this command was killed.</summary>
    private const int ReaderSeconds = 300;

    public static IEnumerable<Option> Flags =>
    [
        Flag.List(FileFlag, "Take a secret's data from a file, NAME=FILE", "secret"),
        Flag.Text(FolderFlag, "Take secrets' data from the files in this directory that have their names", "path"),
        Flag.Text(ReaderFlag, "Read the other secrets through a temporary Swarm task with this image, which must have "
            + "cat and sleep, and which you trust with them", "image"),
    ];

    private Invocation Cli => import.Cli;

    private OldSwarmClient SwarmApi => import.SwarmApi;

    /// <summary>Reads the files that the flags name, byte for byte, keyed by secret name.</summary>
    public Dictionary<string, byte[]> ReadFiles(OldSwarm old)
    {
        var names = old.Secrets.Select(secret => secret.Spec.Name!).ToList();
        var paths = new Dictionary<string, string>(StringComparer.Ordinal);
        if (Cli.Text(FolderFlag) is { } folder)
            foreach (var name in (Cli.Context.ListFolder(Path.GetFullPath(folder, Cli.Context.Folder))
                ?? throw CliException.Usage($"{FolderFlag} {folder}: no such directory")).Intersect(names))
                paths[name] = Path.Combine(folder, name);
        foreach (var parts in Cli.List(FileFlag).Select(text => text.Split('=', 2)))
            paths[parts[0]] = parts switch
            {
                not [_, { Length: > 0 }] => throw CliException.Usage($"{FileFlag} takes NAME=FILE"),
                [var name, var path] when names.Contains(name) => path,
                _ => throw CliException.Usage($"{FileFlag} {parts[0]}: the old swarm has no such secret"),
            };
        return paths.ToDictionary(item => item.Key, item => CredentialFile.Read(
            Cli.Context, item.Value, $"the file for secret {item.Key}",
            data => data.Length is > 0 and < TaskFileSpecDto.SecretBytes ? data : throw new FormatException(
                $"a secret has at least 1 byte and less than {TaskFileSpecDto.SecretBytes}")));
    }

    public bool CanRead(TaskFileDto secret) => Cli.Has(ReaderFlag) && !ObjectPlan.NeedsFile(secret);

    public static ImportFinding Missing(TaskFileDto secret) => ImportFinding.Blocker(
        $"secret {secret.Spec.Name}", $"its data is needed: add {FileFlag} {secret.Spec.Name}=FILE"
            + (ObjectPlan.NeedsFile(secret) ? "" : $", or {ReaderFlag} IMAGE"));

    /// <summary>The task runs on the connected manager, because this command can exec only on that engine.</summary>
    public async Task<Dictionary<string, byte[]>> ReadThroughTaskAsync(
        OldSwarm old, IReadOnlyList<TaskFileDto> secrets, CancellationToken ct)
    {
        if (SwarmApi.IsUnencrypted)
            throw CliException.Usage(
                $"{ReaderFlag} would send secrets over an unencrypted connection", null, "Use ssh:// or --from-certs.");
        if (old.Node(old.NodeId) is not { Spec.Availability: "active" })
            throw new CliException(
                ExitCode.Failed, $"the Swarm manager {old.NodeName(old.NodeId)} is not active, and so takes no task",
                null, "Use an active manager in --from, or give the secrets as files.");
        try
        {
            var service = await SwarmApi.CreateSecretReaderAsync(SecretReaderSpec(old.NodeId, secrets), ct);
            var container = await ContainerAsync(service, ct);
            var data = new Dictionary<string, byte[]>(StringComparer.Ordinal);
            foreach (var secret in secrets)
                data[secret.Spec.Name!] = await SwarmApi.ReadFileAsync(container, $"/run/secrets/{secret.Id}", ct)
                    ?? throw new CliException(
                        ExitCode.Failed, $"the task could not read secret {secret.Spec.Name}", null,
                        $"Give {ReaderFlag} an image that has cat, such as busybox.");
            return data;
        }
        finally
        {
            await SwarmApi.RemoveSecretReadersAsync(CancellationToken.None);
        }
    }

    private async Task<string> ContainerAsync(string service, CancellationToken ct)
    {
        TaskDto? task = null;
        await import.WaitAsync("the task that reads the secrets", async token =>
        {
            task = (await SwarmApi.ReadTasksAsync(token)).Tasks.FirstOrDefault(item => item.ServiceId == service);
            return task?.Status.State switch
            {
                "running" => [],
                "complete" or "failed" or "rejected" or "shutdown" => throw new CliException(
                    ExitCode.Failed, "the task that reads the secrets has ended", task.Status.Err,
                    $"Give {ReaderFlag} an image that the manager has or can pull, with cat and sleep."),
                var state => [$"the task is {state ?? "new"} {task?.Status.Err}"],
            };
        }, ct);
        return task!.Status.ContainerStatus!.ContainerId;
    }

    private ServiceSpecDto SecretReaderSpec(string node, IEnumerable<TaskFileDto> secrets) => new()
    {
        Name = "swarmnet-import-secrets",
        Labels = new Dictionary<string, string> { [OldSwarmClient.ReaderLabel] = "true" },
        Mode = new() { Replicated = new() { Replicas = 1 } },
        TaskTemplate = new()
        {
            ContainerSpec = new()
            {
                Image = Cli.Text(ReaderFlag),
                Command = ["sleep", $"{ReaderSeconds}"],
                User = "65534:65534",
                ReadOnly = true,
                CapabilityDrop = ["ALL"],
                StopSignal = "SIGKILL",
                Healthcheck = new() { Test = ["NONE"] },
                Secrets =
                [
                    .. secrets.Select(secret => new SecretReferenceDto
                    {
                        SecretId = secret.Id, SecretName = secret.Spec.Name,
                        File = new() { Name = secret.Id, Uid = "65534", Gid = "65534", Mode = 0b100_000_000 },
                    }),
                ],
            },
            LogDriver = new() { Name = "none" },
            RestartPolicy = new() { Condition = "none" },
            Placement = new() { Constraints = [$"node.id=={node}"] },
        },
    };
}
