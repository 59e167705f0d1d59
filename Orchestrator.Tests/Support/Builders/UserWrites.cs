using Orchestrator.Control.Networks;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>The changes that the API proposes when a user creates or updates a service.</summary>
internal static class UserWrites
{
    public static ImmutableArray<Change> Create(StateSnapshot state, ServiceId id, ServiceSpec spec, DateTimeOffset now) =>
        Revisions.First(state, WithClaims(state, new Service { Id = id, Meta = ObjectMeta.New(now), Spec = spec }));

    public static ImmutableArray<Change> Update(StateSnapshot state, Service old, ServiceSpec spec, DateTimeOffset now) =>
        [.. Revisions.AddNext(state, old, WithClaims(state, old with { Spec = spec }), UpdateState.Updating, "update in progress", now)];

    private static Service WithClaims(StateSnapshot state, Service wanted)
    {
        // Simulated clusters have no networks, which the API requires for a mesh port.
        if (state.Networks.IsEmpty && ActivationOptions.ScalesToZero(wanted.Spec))
            return wanted;
        Assert.That(ServiceAllocator.TryAllocate(state, wanted, out var service, out var problem), Is.True, problem);
        return service!;
    }
}
