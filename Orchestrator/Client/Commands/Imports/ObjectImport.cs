using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Secrets;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>
/// Imports node labels, networks, configs and secrets from a Docker swarm (<c>Old</c>) into this cluster (<c>New</c>).
/// Swarm's API never returns a secret's data, so the data comes from a local file or from a temporary service that
/// mounts the secret. All secrets are read before anything is created.
/// </summary>
internal static class ObjectImport
{
    public static async Task RunAsync(
        ImportRun import, ImportState state, ObjectPlan plan, IEnumerable<ImportFinding> findings, CancellationToken ct)
    {
        var sources = new SecretSources(import);
        var secretData = sources.ReadFiles(state.Old);
        var withoutFile = plan.Secrets.FindAll(secret => !secretData.ContainsKey(secret.Spec.Name!));
        var readable = withoutFile.FindAll(sources.CanRead);
        var missing = withoutFile.FindAll(secret => !sources.CanRead(secret));
        await import.SwarmApi.RemoveSecretReadersAsync(ct); // the temporary services of an earlier import
        List<ImportFinding> all =
            [.. findings, .. plan.Findings, .. missing.Where(plan.IsUsed).Select(SecretSources.Missing)];
        foreach (var secret in state.New.Secrets)
            if (secretData.TryGetValue(secret.Spec.Name!, out var file)
                && !await HasDataAsync(import.Cli, secret, file, ct))
                all.Warn(ImportRisks.Existing, $"secret {secret.Spec.Name}",
                    "swarmnet's secret of that name is used, although the file differs: see swarmnet secret update");
        // Open points are blockers, and warnings that --accept does not list.
        import.RequireAccepted(all, "the import has open points, so nothing was changed");
        foreach (var secret in missing)
            import.Cli.Error.WriteLine($"Warning: the unused secret {secret.Spec.Name} has no data, and is skipped");
        if (readable.Count > 0)
            foreach (var (name, value) in await sources.ReadThroughTaskAsync(state.Old, readable, ct))
                secretData[name] = value;
        await ApplyAsync(import, plan, secretData, ct);
    }

    private static async Task ApplyAsync(
        ImportRun import, ObjectPlan plan, Dictionary<string, byte[]> secretData, CancellationToken ct)
    {
        var api = import.Cli.Api;
        foreach (var (node, added) in plan.Labels)
        {
            import.Log($"Labeling node {NameSearch.NameOf(node)}");
            var labels = added.Concat(node.Spec.Labels ?? ImmutableDictionary<string, string>.Empty).ToDictionary();
            await api.UpdateNodeAsync(node, node.Spec with { Labels = labels }, force: false, ct);
        }
        foreach (var network in plan.Networks)
        {
            import.Log($"Creating network {network.Name}");
            if ((await api.CreateNetworkAsync(network, ct)).Warning is { Length: > 0 } warning)
                import.Cli.Error.WriteLine($"Warning: {warning}");
        }
        foreach (var config in plan.Configs)
        {
            import.Log($"Creating config {config.Name}");
            await api.CreateFileAsync(SecretOrConfigClient.Config, config, ct);
        }
        foreach (var secret in plan.Secrets.Select(item => item.Spec).Where(item => secretData.ContainsKey(item.Name!)))
        {
            import.Log($"Creating secret {secret.Name}");
            await api.CreateFileAsync(
                SecretOrConfigClient.Secret, secret with { Data = secretData[secret.Name!], Driver = null }, ct);
        }
    }

    /// <summary>The API never returns secret data, so this sends a no-op update, which fails for other data.</summary>
    private static async Task<bool> HasDataAsync(
        Invocation cli, TaskFileDto secret, ReadOnlyMemory<byte>? data, CancellationToken ct)
    {
        var probe = new TaskFileSpecDto { Name = secret.Spec.Name, Labels = secret.Spec.Labels, Data = data };
        try
        {
            await cli.Api.UpdateFileAsync(SecretOrConfigClient.Secret, secret, probe, ct);
            return true;
        }
        catch (CliException e) when (e.Code == ErrorCodes.ImmutableField)
        {
            return false;
        }
    }
}
