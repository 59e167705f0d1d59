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
        var missingByReadability = plan.Secrets.Where(secret => !secretData.ContainsKey(secret.Spec.Name!))
            .ToLookup(sources.CanRead);
        await import.Old.RemoveSecretReadersAsync(ct); // the temporary services of an earlier import
        import.RequireAccepted( // throws on a blocking finding, or on a warning that --accept does not list
            [
                .. findings, .. plan.Findings,
                .. missingByReadability[false].Where(plan.IsUsed).Select(SecretSources.Missing),
                .. await FindDifferingSecretsAsync(import, state, secretData, ct),
            ],
            "the import has open points, so nothing was changed");
        foreach (var secret in missingByReadability[false])
            import.Cli.Error.WriteLine($"Warning: the unused secret {secret.Spec.Name} has no data, and is skipped");
        if (missingByReadability[true].ToList() is [_, ..] unread)
            foreach (var (name, value) in await sources.ReadThroughTaskAsync(state.Old, unread, ct))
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

    /// <summary>Finds existing secrets whose data differs from their local file. Each secret is updated with the file's
    /// data, which changes nothing if the data is equal, and is rejected otherwise.</summary>
    private static async Task<List<ImportFinding>> FindDifferingSecretsAsync(
        ImportRun import, ImportState state, Dictionary<string, byte[]> files, CancellationToken ct)
    {
        var findings = new List<ImportFinding>();
        foreach (var secret in state.New.Secrets.Where(item => files.ContainsKey(item.Spec.Name!)))
            try
            {
                await import.Cli.Api.UpdateFileAsync(SecretOrConfigClient.Secret, secret, new TaskFileSpecDto
                {
                    Name = secret.Spec.Name, Labels = secret.Spec.Labels, Data = files[secret.Spec.Name!],
                }, ct);
            }
            catch (CliException e) when (e.Code == ErrorCodes.ImmutableField)
            {
                findings.Add(ImportFinding.Warning(ImportRisks.Existing, $"secret {secret.Spec.Name}",
                    "swarmnet's secret of that name is used, although the file differs: see swarmnet secret update"));
            }
        return findings;
    }
}
