using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Kubernetes;

namespace Orchestrator.Client.Commands;

/// <summary>One namespace of a command that covers all of them.</summary>
/// <remarks>Each gets its own requests, so managers authorize them as usual.</remarks>
/// <param name="IsCurrent">whether this is the user's selected namespace</param>
internal sealed record NamespaceView(string Name, Invocation Cli, bool IsCurrent)
{
    private const int MaxParallel = 8;

    /// <summary>The namespaces in which the caller has a role, sorted by name.</summary>
    public static async Task<IReadOnlyList<NamespaceView>> AllAsync(Invocation cli, CancellationToken ct)
    {
        try
        {
            var names = (await cli.Api.ListNamespacesAsync(ct)).Select(ns => ns.Name).ToList();
            if (names is [] or [TargetNamespaces.Default])
                return Only(cli);
            var current = await TargetNamespaces.CurrentAsync(cli, ct);
            return
            [
                .. names.Order(StringComparer.Ordinal)
                    .Select(name => new NamespaceView(name, cli.In(name), name == current)),
            ];
        }
        catch (CliException e) when (e.Status == 403)
        {
            return Only(cli); // a task's socket is read-only
        }
    }

    public static IReadOnlyList<NamespaceView> Only(Invocation cli) =>
        [new(cli.Address.Namespace ?? TargetNamespaces.Default, cli, IsCurrent: true)];

    /// <summary>Skips the namespaces in which the request is denied, unless it is denied in all.</summary>
    public static async Task<IReadOnlyList<T>> ReadAsync<T>(
        IReadOnlyList<NamespaceView> views, Func<NamespaceView, Task<T>> read, CancellationToken ct)
        where T : class
    {
        var results = new T?[views.Count];
        var denied = 0;
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct };
        await Parallel.ForAsync(0, views.Count, options, async (i, _) =>
        {
            try
            {
                results[i] = await read(views[i]);
            }
            catch (CliException e) when (e.Status == 403)
            {
                if (Interlocked.Increment(ref denied) == views.Count)
                    throw;
            }
        });
        return [.. results.OfType<T>()];
    }

    /// <summary><c>blue/web</c>, or the unqualified name in the current namespace.</summary>
    public string Qualify(string name) => IsCurrent ? name : $"{Name}/{name}";
}
