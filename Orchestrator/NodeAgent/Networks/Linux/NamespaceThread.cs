using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Creates sockets and starts programs in a network namespace. They inherit it from the creating thread, so
/// each call uses a new thread that enters the namespace and then exits.</summary>
internal static class NamespaceThread
{
    /// <summary>With less than 128 KB of stack left, .NET would run the task on another thread.</summary>
    private const int StackBytes = 256 * 1024;

    private const int NetlinkFamily = 16;
    private const int Icmp = 1;

    /// <param name="netns">the path of the network namespace; empty for the current one</param>
    /// <param name="work">must be short</param>
    /// <exception cref="NetworkException">the namespace cannot be entered, or the work failed</exception>
    internal static T Call<T>(string netns, Func<T> work)
    {
        if (netns.Length == 0)
            return work();
        // A task captures exceptions; an unhandled exception on a bare thread would crash the daemon.
        var task = new Task<T>(() =>
        {
            using var handle = File.OpenHandle(netns);
            if (LibC.setns(handle, LibC.CLONE_NEWNET) != 0)
                throw new Win32Exception();
            return work();
        });
        var thread = new Thread(() => task.RunSynchronously(TaskScheduler.Default), StackBytes);
        thread.Start();
        thread.Join();
        try
        {
            return task.GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ExternalException)
        {
            throw new NetworkException($"operation failed in network namespace {netns}: {e.Message}", e);
        }
    }

    /// <inheritdoc cref="Call"/>
    internal static void Run(string netns, Action work) => Call(netns, () =>
    {
        work();
        return true;
    });

    /// <summary>Opens a socket in that namespace, usable on any thread. A direct system call, because the threads that
    /// .NET starts for its first socket would inherit the namespace, and put all later sockets there.</summary>
    /// <param name="type">a raw socket is for ICMP</param>
    internal static Socket OpenSocket(string netns, SocketType type) => new(
        new SafeSocketHandle(Open(netns, LibC.AF_INET, type, type == SocketType.Raw ? Icmp : 0), ownsHandle: true));

    /// <summary>A socket in that namespace that sends packets with their IP header, and receives nothing.</summary>
    internal static Socket OpenRawIp(string netns, AddressFamily family)
    {
        var domain = family == AddressFamily.InterNetwork ? LibC.AF_INET : LibC.AF_INET6;
        return new(new SafeSocketHandle(Open(netns, domain, SocketType.Raw, (int)ProtocolType.Raw), ownsHandle: true));
    }

    /// <summary>A netlink socket in that namespace. Each write and each read is one message.</summary>
    /// <param name="protocol">from <c>linux/netlink.h</c>; the default is rtnetlink</param>
    internal static FileStream OpenNetlink(string netns, int protocol = 0) => new(
        new SafeFileHandle(Open(netns, NetlinkFamily, SocketType.Raw, protocol), ownsHandle: true),
        FileAccess.ReadWrite, bufferSize: 0);

    internal static SafeSocketHandle OpenNetlinkSocket(string netns, int protocol) =>
        new(Open(netns, NetlinkFamily, SocketType.Raw, protocol), ownsHandle: true);

    /// <summary>Reads a file of <c>/proc</c> whose content depends on the network namespace.</summary>
    /// <returns>empty if the file or the namespace is missing</returns>
    internal static string ReadText(string netns, string path, int maxLines = int.MaxValue)
    {
        try
        {
            return Call(netns, () => string.Concat(File.ReadLines(path).Take(maxLines).Select(line => line + '\n')));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetworkException)
        {
            return "";
        }
    }

    private static int Open(string netns, int family, SocketType type, int protocol)
    {
        // .NET's SocketType has the kernel's values for stream, datagram and raw sockets.
        var (fd, error) = Call(netns, () => (LibC.socket(family, (int)type | LibC.O_CLOEXEC, protocol), Errno.Last));
        return fd >= 0
            ? fd
            : throw new NetworkException($"cannot create a socket in {netns}: {Marshal.GetPInvokeErrorMessage(error)}");
    }
}
