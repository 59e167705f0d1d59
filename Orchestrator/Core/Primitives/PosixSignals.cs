using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives;

public static class PosixSignals
{
    /// <summary>Calls the handler instead of the signal's default action, until the result is disposed.</summary>
    public static IDisposable Handle(PosixSignal signal, Action handler) =>
        PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            handler();
        });
}
