using Orchestrator.Control.Safety;
using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Warns about references to another service that an update or removal breaks. Pure.</summary>
internal static class BrokenReferenceWarnings
{
    private const int MaxListed = 10;

    public static IEnumerable<string> Of(Caller caller, IEnumerable<BrokenReference> references) =>
        from broken in references
        group NameOf(caller, broken.Dependent) by (broken.Kind, broken.Target, broken.Reason) into same
        let names = same.Distinct().Order(StringComparer.Ordinal).ToList()
        select $"{ShortList.Of(names, MaxListed)} {EffectOf(same.Key.Kind, same.Key.Target)}: {same.Key.Reason}";

    private static string EffectOf(ReferenceKind kind, string target) => kind switch
    {
        ReferenceKind.AuthServer => $"can no longer authenticate requests through {target}, and will refuse them",
        ReferenceKind.SharedService => $"can no longer share the network or volumes of {target}",
        _ => $"can no longer use the dependency {target}",
    };

    private static string NameOf(Caller caller, Service service)
    {
        var ns = Namespaces.FromStored(service.Namespace);
        if (ns == caller.Namespace)
            return $"service {service.Spec.Name}";
        return caller.Has(new Permission(Verb.Read, "service"), ns)
            ? $"service {ns}/{service.Spec.Name}"
            : "services of other namespaces";
    }
}
