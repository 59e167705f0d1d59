using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Services;

internal static class ServicePrivileges
{
    /// <summary>Called for every transaction of the API, on each attempt.</summary>
    public static ImmutableArray<Change> Admit(
        ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes) => changes;

    /// <summary>Called before exec, copy and port forwarding.</summary>
    public static void RequireToEnter(ManagerContext manager, StateSnapshot state, ServiceTask task)
    {
    }
}
