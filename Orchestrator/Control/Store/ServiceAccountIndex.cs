namespace Orchestrator.Control.Store;

public static class ServiceAccountIndex
{
    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    public static IEnumerable<ServiceAccount> AccountsIn(this StateSnapshot state, string ns) =>
        state.All(StoredKinds.ServiceAccounts).Values.Where(account => account.Namespace == ns);

    /// <returns>null if the spec names no account, or one that does not exist</returns>
    public static ServiceAccount? AccountOf(this StateSnapshot state, ServiceSpec spec) =>
        ServiceOptions.ServiceAccount.Of(spec) is { Length: > 0 } name
            ? state.AccountsIn(spec.Namespace).FirstOrDefault(account => account.Name == name)
            : null;
}
