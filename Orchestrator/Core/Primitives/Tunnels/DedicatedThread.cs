namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>Runs work that blocks, or that changes its thread's namespaces, on a thread that ends with it.</summary>
public static class DedicatedThread
{
    private const TaskCreationOptions Options =
        TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;

    public static Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, Options, TaskScheduler.Default);

    public static Task RunAsync(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, Options, TaskScheduler.Default);

    /// <summary>
    /// For work that changes namespaces. A thread that completes an awaited task can start a thread-pool worker, which
    /// would inherit them. So the work runs on an inner thread whose task has no continuations.
    /// </summary>
    public static Task<T> RunIsolatedAsync<T>(Func<T> work) => RunAsync(() =>
    {
        var inner = new Task<T>(work);
        var thread = new Thread(() => inner.RunSynchronously(TaskScheduler.Default)) { IsBackground = true };
        thread.Start();
        thread.Join();
        return inner.GetAwaiter().GetResult();
    });
}
