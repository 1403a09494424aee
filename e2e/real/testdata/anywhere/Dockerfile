FROM clients
COPY app.js /app.js
