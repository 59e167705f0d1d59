using Orchestrator.NodeAgent.Gateway;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Configures the HTTP proxy once <see cref="NetworkApplyLoop"/> has programmed the kernel, and then
/// acknowledges the version of the managers' update.</summary>
/// <param name="activationRequests">the services that the proxy wants scaled up from zero</param>
internal sealed class NetworkProxyLoop(NetworkContext context, ActivationWatch activationRequests, TimeProvider time)
{
    private readonly Signal _wake = new(time);
    private volatile Input? _input;

    /// <summary>The proxy may use new routes early, but the version is acknowledged only once all is applied.</summary>
    public void OnRoutesApplied(DesiredNetworkState desired) => Submit(new Input(desired, _input?.FullyApplied));

    public void OnFullyApplied(DesiredNetworkState desired, ViewVersion version) => Submit(new Input(desired, version));

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var polls = context.Reconciler is { Proxy.IsActive: true };
            await (polls ? _wake.WaitAsync(NetworkMaintenanceLoop.PollInterval, ct) : _wake.WaitAsync(ct));
            if (_input is { } input && context.Reconciler is { } reconciler)
                await UpdateAsync(reconciler.Proxy, input, ct);
        }
    }

    private void Submit(Input input)
    {
        _input = input;
        _wake.Set();
    }

    private async Task UpdateAsync(ProxyReconciler proxy, Input input, CancellationToken ct)
    {
        var meshBefore = proxy.Mesh;
        proxy.IsConnected = !context.Inputs.HasLostSession() && input.Desired.View.Version > 0;
        var isConfigured = await proxy.ApplyAsync(input.Desired, ct);
        await activationRequests.ConnectAsync(proxy.QueueingProxies, ct);
        if (!ReferenceEquals(meshBefore, proxy.Mesh)) // the apply loop redirects service mesh traffic to the proxy
            context.RequestApply(isUrgent: true);
        var hasNewAck = isConfigured && input.FullyApplied is { } version && context.Inputs.Acknowledge(version);
        var (error, failing, erring) = (proxy.Error, proxy.FailingRoutes, proxy.ErringServices);
        context.UpdateStatus(before => before.ProxyError == error && before.FailingRoutes.SequenceEqual(failing)
            && before.ErringServices.SequenceEqual(erring)
            ? before
            : before with { ProxyError = error, FailingRoutes = failing, ErringServices = erring }, hasNewAck);
    }

    /// <summary>A desired state whose routes are applied, and the last version that was applied in full.</summary>
    private sealed record Input(DesiredNetworkState Desired, ViewVersion? FullyApplied);
}
