using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Volumes;

/// <summary>Finds services by the volumes and host paths that they write to, so that a check of one task need not scan
/// all services. An index is built once for each version of the table, and covers all namespaces. Pure.</summary>
internal static class ServicesBySource
{
    private static readonly ConditionalWeakTable<SortedMap<Service>, SourceIndex<Service>> OfWriters = [];
    private static readonly ConditionalWeakTable<SortedMap<Service>, SourceIndex<Service>> OfStatedClaims = [];

    public static SourceIndex<Service> Writers(StateSnapshot state) => OfWriters.GetValue(
        state.AllNamespaces.Services, services => Index(services.Values, spec => WritableMounts.Of(spec.Template)));

    /// <summary>Only the mounts that the label <c>swarmnet.single-writer</c> names.</summary>
    public static SourceIndex<Service> WithStatedClaim(StateSnapshot state) => OfStatedClaims.GetValue(
        state.AllNamespaces.Services,
        _ => Index(FeatureIndex.WithStatedClaim(state.AllNamespaces), spec => SingleWriter
            .ClaimsOf(spec, ResolvedDefaults.None).SelectMany(claim => SingleWriter.MountsOf(spec.Template, claim))));

    private static SourceIndex<Service> Index(
        IEnumerable<Service> services, Func<ServiceSpec, IEnumerable<Mount>> mountsOf) => new(
        from service in services
        where service.Spec.Template.HasMounts()
        from mount in mountsOf(service.Spec)
        select (WriterGate.SourceOf(service.Namespace, mount), service));
}
