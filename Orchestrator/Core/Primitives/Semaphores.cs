namespace Orchestrator.Core.Primitives;

public static class Semaphores
{
    public static async ValueTask<Permit> AcquireAsync(this SemaphoreSlim semaphore, CancellationToken ct)
    {
        await semaphore.WaitAsync(ct);
        return new Permit(semaphore);
    }

    public readonly struct Permit(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
