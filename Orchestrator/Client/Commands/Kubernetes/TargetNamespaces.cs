using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The namespaces into which manifests are deployed, whether they exist yet or not.</summary>
internal sealed class TargetNamespaces(Invocation cli, ManifestStateDto state)
{
    public const string Default = "default";

    /// <summary>The namespace of objects that name none.</summary>
    public string Current => state.Namespace;

    public IReadOnlyList<NamespaceObjectsDto> Existing => state.Namespaces;

    public GatewayPortsDto Gateway => state.Gateway;

    /// <param name="others">further namespaces; an empty name stands for the current one</param>
    public static async Task<TargetNamespaces> ReadAsync(
        Invocation cli, IReadOnlyList<Manifest> manifests, CancellationToken ct, IEnumerable<string>? others = null)
    {
        var names = manifests.Where(obj => !KubeKind.Of(obj).IsClusterWide).Select(obj => obj.Namespace);
        var defined = manifests.Where(obj => KubeKind.Of(obj) == KubeKind.Namespace).Select(obj => obj.Name);
        var all = names.DefaultIfEmpty("").Union([.. defined, .. others ?? []]);
        return new(cli, await cli.Api.GetManifestStateAsync(all, ct));
    }

    public static async Task<string> CurrentAsync(Invocation cli, CancellationToken ct) => cli.Address.Namespace
        ?? ((await cli.Api.GetIdentityAsync(null, null, null, ct)).Namespace is { Length: > 0 } name ? name : Default);

    public bool Exists(string name) => Existing.Any(ns => ns.Name == name);

    public Invocation In(string name) => name == Current ? cli : cli.In(name);

    /// <param name="isDefined">the files have its Namespace object</param>
    public NamespaceObjectsDto ObjectsIn(string name, bool isDefined) =>
        Existing.FirstOrDefault(ns => ns.Name == name) ?? (isDefined ? new() : throw new CliException(
            ExitCode.NotFound, $"namespace {name} does not exist, or you have no role in it, so nothing was sent", null,
            $"Add a Namespace object to the manifests, or run: swarmnet namespace create {name}"));

    /// <summary>A request needs an existing namespace in which the caller has a role.</summary>
    public Invocation Sender(IEnumerable<string> targets) =>
        In(targets.Where(Exists).OrderBy(name => name != Current).FirstOrDefault(Default));

    public async Task<DesiredStackDto> DocumentAsync(List<DesiredNamespaceDto> namespaces, CancellationToken ct)
    {
        // The current namespace is then that of the request, and the output need not name it.
        namespaces.Find(ns => ns.Name == Current && Exists(Current))?.Name = null;
        var document = await StackDocument.OfAsync(cli, namespaces, ct);
        return document with { Semantics = DesiredStackDto.Kubernetes, Basis = state.Index };
    }
}
