namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Daemons that are disposed together.</summary>
internal sealed class DaemonGroup : List<DaemonProcess>, IAsyncDisposable
{
    /// <summary>Forms a cluster in which every daemon is a manager.</summary>
    public async Task FormAsync()
    {
        var address = await this[0].InitAsync();
        var token = (await this[0].SwarmnetAsync("join-token", "-q", "manager")).Succeeded();
        foreach (var manager in this.Skip(1))
            (await manager.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        foreach (var manager in this)
            await manager.WaitReachableAsync(Count);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var daemon in this)
            await daemon.DisposeAsync();
        Clear();
    }
}
