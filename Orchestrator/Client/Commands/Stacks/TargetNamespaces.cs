using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The namespaces into which manifests are deployed, whether they exist yet or not.</summary>
internal sealed class TargetNamespaces(Invocation cli, string current, IReadOnlyList<NamespaceDto> known)
{
    public const string Default = "default";

    /// <summary>The namespace of objects that name none.</summary>
    public string Current => current;

    public static async Task<TargetNamespaces> ReadAsync(Invocation cli, CancellationToken ct) =>
        new(cli, await CurrentAsync(cli, ct), await cli.Api.ListNamespacesAsync(ct));

    public static async Task<string> CurrentAsync(Invocation cli, CancellationToken ct) => cli.Address.Namespace
        ?? ((await cli.Api.GetIdentityAsync(null, null, null, ct)).Namespace is { Length: > 0 } name ? name : Default);

    public bool Exists(string name) => known.Any(ns => ns.Name == name);

    public Invocation In(string name) => name == current ? cli : cli.In(name);

    /// <param name="isDefined">the files have its Namespace object</param>
    public async Task<StackState> ReadStateAsync(string name, bool isDefined, CancellationToken ct)
    {
        if (Exists(name))
            return await StackState.ReadAllAsync(In(name), ct);
        return isDefined ? await StackState.OfNewNamespaceAsync(In(Default), ct) : throw new CliException(
            ExitCode.NotFound, $"namespace {name} does not exist, or you have no role in it, so nothing was sent", null,
            $"Add a Namespace object to the manifests, or run: swarmnet namespace create {name}");
    }

    /// <param name="quota">the quota update, in which -1 removes a limit; null leaves the quota unchanged</param>
    /// <inheritdoc cref="StackPreview.CheckAsync"/>
    public async Task<NamespaceDeploy> CheckAsync(
        string name, QuotaDto? quota, StackPlan plan, StackState state, StackChanges changes, CancellationToken ct)
    {
        var stored = known.FirstOrDefault(ns => ns.Name == name)?.Quota ?? new QuotaDto();
        var change = new QuotaDto
        {
            NanoCpus = Changed(quota?.NanoCpus, stored.NanoCpus),
            MemoryBytes = Changed(quota?.MemoryBytes, stored.MemoryBytes),
            Tasks = Changed(quota?.Tasks, stored.Tasks),
            Ports = Changed(quota?.Ports, stored.Ports),
        };
        if (StackConflicts.StorageChanges(changes).ToList() is [_, ..] remounted)
            throw In(name).Hints.Apply(StackConflicts.StorageChangeError(remounted));
        var existing = In(Exists(name) ? name : Default);
        await AbsoluteFolders.AllowCreationAsync(existing, changes, ct);
        changes = await StackPreview.CheckAsync(existing, plan, state, changes, ct);
        return new NamespaceDeploy(In(name), plan, changes)
        {
            Name = name, IsNew = !Exists(name), Quota = change == new QuotaDto() ? null : change,
        };

        static long? Changed(long? desired, long? limit) => desired == (limit ?? -1) ? null : desired;
    }
}
