package xcron.spring;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Enumeration;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.web.HttpRequestHandler;
import org.springframework.web.servlet.HandlerMapping;
import org.springframework.web.servlet.handler.SimpleUrlHandlerMapping;

/**
 * Serves the callbacks in Spring MVC. It is no controller, because the application's converters and advice would change
 * the signed body and the response. Its handler is a proxy, because requests are from javax or from jakarta.
 */
final class Endpoint implements InvocationHandler {
    static final String PATH = "/xcron/jobs/";

    /** Takes the place of a job's name in a test callback. No job can have it. */
    static final String CHECK = "~check";

    /** A task is never larger. The body is read before its signature is known. */
    private static final int MAX_BODY_BYTES = 8 << 20;

    /** Before the controllers, which can have a mapping for all paths. */
    private static final int ORDER = -1;

    private final Receiver receiver;

    private Endpoint(Receiver receiver) {
        this.receiver = receiver;
    }

    static SimpleUrlHandlerMapping mappingFor(Receiver receiver) {
        SimpleUrlHandlerMapping mapping = new SimpleUrlHandlerMapping();
        mapping.setOrder(ORDER);
        Object handler = Proxies.implement(HttpRequestHandler.class, new Endpoint(receiver));
        mapping.setUrlMap(Collections.singletonMap(PATH + "**", handler));
        return mapping;
    }

    /** Stands for {@code handleRequest(request, response)}. */
    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Exception {
        Class<?> type = method.getParameterTypes()[0];
        Object request = arguments[0];
        Reply reply = new Reply(method.getParameterTypes()[1], arguments[1]);

        byte[] body = read((InputStream) type.getMethod("getInputStream").invoke(request));
        if (body.length > MAX_BODY_BYTES) {
            reply.send(HttpURLConnection.HTTP_ENTITY_TOO_LARGE, "the body has more than " + MAX_BODY_BYTES + " bytes");
            return null;
        }
        receiver.receive(new Call(type, request, body), reply);
        return null;
    }

    /** Stops soon after the limit. */
    private static byte[] read(InputStream in) throws IOException {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        byte[] buffer = new byte[4096];
        for (int count = in.read(buffer); count >= 0 && body.size() <= MAX_BODY_BYTES; count = in.read(buffer)) {
            body.write(buffer, 0, count);
        }
        return body.toByteArray();
    }

    /** Who answers the requests. */
    interface Receiver {
        void receive(Call call, Reply reply) throws Exception;
    }

    /** What is needed of an HttpServletRequest. */
    static final class Call {
        final Map<String, Object> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        final byte[] body;
        final String job;
        final String method;
        final String target;
        final String contextPath;
        final String sender;

        private Call(Class<?> type, Object request, byte[] body) throws ReflectiveOperationException {
            this.body = body;
            for (Object name : Collections.list((Enumeration<?>) type.getMethod("getHeaderNames").invoke(request))) {
                headers.put((String) name, type.getMethod("getHeader", String.class).invoke(request, name));
            }
            job = (String) type.getMethod("getAttribute", String.class)
                .invoke(request, HandlerMapping.PATH_WITHIN_HANDLER_MAPPING_ATTRIBUTE);
            Object query = type.getMethod("getQueryString").invoke(request);
            target = type.getMethod("getRequestURI").invoke(request) + (query == null ? "" : "?" + query);
            method = (String) type.getMethod("getMethod").invoke(request);
            contextPath = (String) type.getMethod("getContextPath").invoke(request);
            sender = (String) type.getMethod("getRemoteAddr").invoke(request);
        }
    }

    /** An HttpServletResponse. */
    static final class Reply {
        private final Class<?> type;
        private final Object response;

        Reply(Class<?> type, Object response) {
            this.type = type;
            this.response = response;
        }

        void send(int status, String text) throws ReflectiveOperationException, IOException {
            send(status, Collections.singletonMap("Content-Type", "text/plain; charset=utf-8"),
                text.getBytes(StandardCharsets.UTF_8));
        }

        void send(int status, Map<String, String> headers, byte[] body)
            throws ReflectiveOperationException, IOException {
            type.getMethod("setStatus", int.class).invoke(response, status);
            for (Map.Entry<String, String> header : headers.entrySet()) {
                type.getMethod("setHeader", String.class, String.class)
                    .invoke(response, header.getKey(), header.getValue());
            }
            out().write(body);
        }

        OutputStream out() throws ReflectiveOperationException {
            return (OutputStream) type.getMethod("getOutputStream").invoke(response);
        }
    }
}
