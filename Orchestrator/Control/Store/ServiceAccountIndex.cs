using Orchestrator.Core.Options;

namespace Orchestrator.Control.Store;

internal static class ServiceAccountIndex
{
    /// <param name="space">the namespace in its stored form: empty for the default one</param>
    public static IEnumerable<ServiceAccount> AccountsIn(this StateSnapshot state, string space) =>
        state.All(StoredKinds.ServiceAccounts).Values.Where(account => account.Namespace == space);

    /// <returns>null if the spec names no account, or one that does not exist</returns>
    public static ServiceAccount? AccountOf(this StateSnapshot state, ServiceSpec spec) =>
        ServiceOptions.ServiceAccount.Of(spec) is { Length: > 0 } name
            ? state.AccountsIn(spec.Namespace).FirstOrDefault(account => account.Name == name)
            : null;
}
