using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Resolves the secret, config and service names in a service's ingress labels. Docker's client does not add
/// the stack's prefix there, so NAME may mean STACK_NAME.</summary>
/// <remarks>
/// STACK_NAME exists | NAME exists | result
/// yes               | no          | STACK_NAME
/// yes               | yes         | NAME if the stored spec has it, else STACK_NAME; with a warning
/// no                | any         | NAME, except for a service: see <see cref="ResolveFutureService"/>
/// If the client sends full names, only the first row applies, and only to secrets and configs.
/// </remarks>
/// <param name="stored">null for a new service</param>
internal sealed class StackReferences(ManagerContext manager, ServiceSpec? stored)
{
    public HashSet<string> Warnings { get; } = [];

    /// <summary>swarmnet's CLI adds the stack's prefix itself. So must a caller without a user agent.</summary>
    private bool SendsFullNames => manager.UserAgent is UserAgents.Swarmnet or "";

    public ServiceSpec Resolve(ServiceSpec spec)
    {
        if (!GatewayOptions.Domains.IsSet(spec) || !spec.Labels.TryGetValue(StackLabels.Namespace, out var stack))
            return spec;
        var state = manager.State;
        var old = stored?.Labels ?? spec.Labels.Clear();
        var labels = GatewayOptions.RenameSecrets(
            spec.Labels, name => ResolveName(stack, "secret", name, state.SecretNamed, GatewayOptions.SecretsOf(old)));
        labels = GatewayOptions.RenameConfigs(
            labels, name => ResolveName(stack, "config", name, state.ConfigNamed, GatewayOptions.ConfigsOf(old)));
        var authServices = GatewayOptions.AuthAddressesOf(old).Select(address => address.Name).ToList();
        labels = GatewayOptions.RenameServices(labels, name => ResolveService(stack, name, authServices));
        return spec with { Labels = labels };
    }

    private string ResolveService(string stack, string name, List<string> storedNames)
    {
        if (SendsFullNames || name.StartsWith($"{stack}_", StringComparison.Ordinal))
            return name;
        var state = manager.State;
        return state.ServiceNamed($"{stack}_{name}") is null
            ? ResolveFutureService(state, stack, name, storedNames)
            : ResolveName(stack, "service", name, state.ServiceNamed, storedNames);
    }

    /// <summary>Docker's client creates services in random order, so STACK_NAME may not exist yet. The form that the
    /// stored spec uses is kept. If it uses neither, the prefix is added unless NAME exists.</summary>
    private string ResolveFutureService(StateSnapshot state, string stack, string name, List<string> storedNames)
    {
        var prefixed = $"{stack}_{name}";
        if (storedNames.Contains(name))
            return name;
        if (storedNames.Contains(prefixed) || state.ServiceNamed(name) is null)
            return prefixed;
        Warn(stack, "service", name, chosen: name);
        return name;
    }

    private string ResolveName(
        string stack, string kind, string name, Func<string, IStoreObject?> find, IEnumerable<string> storedNames)
    {
        var prefixed = $"{stack}_{name}";
        // The stacks "a" and "a_b" can both produce the name "a_b_c", so check which stack owns the object.
        if (find(prefixed) is not { } found || (StackObjects.StackOf(found) ?? stack) != stack)
            return name;
        if (find(name) is null)
            return prefixed;
        // Both names exist.
        if (SendsFullNames)
            return name;
        var chosen = storedNames.Contains(name, StringComparer.OrdinalIgnoreCase) ? name : prefixed;
        Warn(stack, kind, name, chosen);
        return chosen;
    }

    private void Warn(string stack, string kind, string name, string chosen) => Warnings.Add(
        $"the {kind} name {name} in a domain label is ambiguous, and resolves to {chosen}. To name the stack's own "
        + $"{kind}, write {stack}_{name}");
}
