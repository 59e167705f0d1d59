using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Volumes;

/// <summary>Finds services by the volumes and host paths that they write to, so that a check of one task need not scan
/// all services. An index is built once for each version of the table, and covers all namespaces. Pure.</summary>
internal sealed class ServicesBySource
{
    private static readonly ConditionalWeakTable<SortedMap<Service>, ServicesBySource> OfWriters = [];
    private static readonly ConditionalWeakTable<SortedMap<Service>, ServicesBySource> OfStatedClaims = [];

    private readonly ILookup<string, Service> _at;
    private readonly ILookup<string, Service> _below;

    private ServicesBySource(IEnumerable<Service> services, Func<ServiceSpec, IEnumerable<Mount>> mountsOf)
    {
        var uses = (
            from service in services
            where service.Spec.Template.HasMounts()
            from mount in mountsOf(service.Spec)
            select (Source: WriterGate.SourceOf(service.Namespace, mount), Service: service)).ToList();
        _at = uses.ToLookup(use => use.Source, use => use.Service, StringComparer.Ordinal);
        _below = uses.SelectMany(use => ParentsOf(use.Source), (use, parent) => (Parent: parent, use.Service))
            .ToLookup(use => use.Parent, use => use.Service, StringComparer.Ordinal);
    }

    public static ServicesBySource Writers(StateSnapshot state) => OfWriters.GetValue(
        state.AllNamespaces.Services, services => new(services.Values, spec => WritableMounts.Of(spec.Template)));

    /// <summary>Only the mounts that the label <c>swarmnet.single-writer</c> names.</summary>
    public static ServicesBySource WithStatedClaim(StateSnapshot state) => OfStatedClaims.GetValue(
        state.AllNamespaces.Services,
        _ => new(FeatureIndex.WithStatedClaim(state.AllNamespaces), spec => SingleWriter
            .ClaimsOf(spec, ResolvedDefaults.None).SelectMany(claim => SingleWriter.MountsOf(spec.Template, claim))));

    /// <summary>The services that use the source, or a path above or below it. A service may occur twice.</summary>
    /// <param name="source">a normalized host path, or a volume's name with its namespace prefix</param>
    public IEnumerable<Service> Around(string source) =>
        _at[source].Concat(_below[source]).Concat(ParentsOf(source).SelectMany(parent => _at[parent]));

    private static IEnumerable<string> ParentsOf(string source)
    {
        while (source is ['/', _, ..])
            yield return source = source[..Math.Max(1, source.LastIndexOf('/'))];
    }
}
