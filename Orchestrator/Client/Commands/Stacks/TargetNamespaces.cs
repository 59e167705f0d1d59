using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The namespaces into which manifests are deployed, whether they exist yet or not.</summary>
internal sealed class TargetNamespaces(Invocation run, string current, IReadOnlyList<NamespaceDto> known)
{
    public const string Default = "default";

    /// <summary>The namespace of objects that name none.</summary>
    public string Current => current;

    public static async Task<TargetNamespaces> ReadAsync(Invocation run, CancellationToken ct)
    {
        try
        {
            return new(run, await CurrentAsync(run, ct), await run.Api.ListNamespacesAsync(ct));
        }
        catch (CliException e) when (LegacyErrors.IsUnknownRoute(e))
        {
            throw StackState.DaemonTooOld(run); // versions before 0.3 have no namespaces
        }
    }

    public static async Task<string> CurrentAsync(Invocation run, CancellationToken ct) => run.Address.Namespace
        ?? ((await run.Api.GetIdentityAsync(null, null, null, ct)).Namespace is { Length: > 0 } name ? name : Default);

    public bool Exists(string name) => known.Any(ns => ns.Name == name);

    public Invocation In(string name) => name == current ? run : run.In(name);

    /// <param name="isDefined">the files have its Namespace object</param>
    public async Task<StackState> ReadStateAsync(string name, bool isDefined, CancellationToken ct) =>
        Exists(name) ? await StackState.ReadAllAsync(In(name), ct)
        : isDefined ? await StackState.OfNewNamespaceAsync(In(Default), ct)
        : throw new CliException(
            ExitCode.NotFound, $"namespace {name} does not exist, or you have no role in it, so nothing was sent", null,
            $"Add a Namespace object to the manifests, or run: swarmnet namespace create {name}");

    /// <param name="quota">the quota update, in which -1 removes a limit; null leaves the quota unchanged</param>
    /// <inheritdoc cref="StackPreview.CheckAsync"/>
    public async Task<NamespaceStep> CheckAsync(
        string name, QuotaDto? quota, StackPlan plan, StackState state, StackSteps steps, CancellationToken ct)
    {
        var stored = known.FirstOrDefault(ns => ns.Name == name)?.Quota ?? new QuotaDto();
        var change = new QuotaDto
        {
            NanoCpus = Changed(quota?.NanoCpus, stored.NanoCpus),
            MemoryBytes = Changed(quota?.MemoryBytes, stored.MemoryBytes),
            Tasks = Changed(quota?.Tasks, stored.Tasks),
            Ports = Changed(quota?.Ports, stored.Ports),
        };
        if (StackConflicts.StorageChanges(steps).ToList() is [_, ..] remounted)
            throw In(name).Hints.Apply(StackConflicts.StorageChangeError(remounted));
        steps = await StackPreview.CheckAsync(In(Exists(name) ? name : Default), plan, state, steps, ct);
        return new NamespaceStep(In(name), plan, steps)
        {
            Name = name, IsNew = !Exists(name), Quota = change == new QuotaDto() ? null : change,
        };

        static long? Changed(long? wanted, long? limit) => wanted == (limit ?? -1) ? null : wanted;
    }
}
